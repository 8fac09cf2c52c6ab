package comms

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/raft"
)

func TestPostsArriveOnlyFromMembers(t *testing.T) {
	posts := make(chan []byte, 4)
	a := listen(t, alice)
	b := listen(t, bob, func(s *setup) {
		s.Posted = func(_ raft.NodeID, data []byte) { posts <- bytes.Clone(data) }
	})
	introduce(t, a, b)
	a.Send(note(alice, bob, 1))
	receiveNote(t, b, 1)

	guest := newDevice(t, carol)
	guest.connect(b)
	guest.send(b, []byte{kindMessage, postMarker, 'x'})
	guest.settle(b)
	if len(posts) > 0 {
		t.Fatal("a device that is only invited could post")
	}

	b.SetMembers([]raft.NodeID{alice, bob})
	for _, size := range []int{1, 50_000} {
		want := bytes.Repeat([]byte{7}, size)
		a.Post(bob, want)
		if got := <-posts; !bytes.Equal(got, want) {
			t.Errorf("a post of %d bytes arrived with %d", size, len(got))
		}
	}
}

// The owner of a post may overwrite it after the ack, while a burst with a repeated piece is being encrypted.
func TestBurstKeepsItsPiecesAfterTheAck(t *testing.T) {
	a := listen(t, alice)
	d := newDevice(t, bob)
	d.connect(a)
	want := bytes.Repeat([]byte{7}, minFragment+1)
	post := &transfer{body: bytes.Clone(want), size: minFragment}
	flow := newOutflow(0)
	flow.add(laneLargePosts, post, time.Now())
	b := &batch{pieces: flow.next(nil, time.Now()), singly: true}
	b.copyPieces()
	clear(post.body)
	a.sealBurst(b, bob, []netip.AddrPort{d.addr()})
	a.writeBatch(b, bob)
	var got []byte
	for range b.pieces {
		_, data, _ := parsePiece(d.receiveKind(kindPiece))
		got = append(got, data...)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("the pieces have %v", got)
	}
}
