package main

import (
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/app/client"
)

// demoKey is the key that the devices of the demonstration share.
const demoKey = "door"

// shareState writes a value on the first device, and reads it on the others.
func (d *demo) shareState(ctx context.Context) error {
	d.explain("")
	d.explain("SHARED STATE: what one device writes, all devices read.")
	if err := d.setDoor(ctx, d.devices[0], "open"); err != nil {
		return err
	}
	for _, a := range d.devices[1:] {
		if err := d.checkDoor(ctx, a, "open"); err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) setDoor(ctx context.Context, a *demoDevice, value string) error {
	if _, err := a.client.Put(ctx, demoKey, []byte(value), client.PutOptions{}); err != nil {
		return fmt.Errorf("put %s on %s: %w", demoKey, a.name, err)
	}
	d.say("   %-8s edgeraft put %s %s", a.name, demoKey, value)
	return nil
}

func (d *demo) checkDoor(ctx context.Context, a *demoDevice, want string) error {
	got, err := a.client.Get(ctx, demoKey, client.GetOptions{})
	if err != nil {
		return fmt.Errorf("get %s on %s: %w", demoKey, a.name, err)
	}
	if string(got.Value) != want {
		return fmt.Errorf("%s reads %q, but %q was written", a.name, got.Value, want)
	}
	d.say("   %-8s edgeraft get %s    prints: %s", a.name, demoKey, got.Value)
	return nil
}
