package service

import (
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/app/access"
)

func validateAccess(s Spec) error {
	switch {
	case s.Access == "":
		return nil
	case s.Socket:
		return errors.New("--allow-socket gives all rights, so --access would limit nothing; add --allow-socket=false or --access=")
	}
	if err := access.CheckName(s.Access); err != nil {
		return fmt.Errorf("--access: %w", err)
	}
	return nil
}
