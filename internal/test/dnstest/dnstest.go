// Package dnstest gives Go's own resolver a name server in memory, which works in virtual time.
package dnstest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// Install replaces [net.DefaultResolver] until the end of a test, which must not be parallel.
// Every name then has the address 127.0.0.1. The server calls wait with the first label of the name
// before it answers, and no query times out.
//
// Call Install outside a bubble of package synctest.
func Install(t *testing.T, wait func(label string)) {
	// Package net makes global channels during its first lookup, which must not belong to a bubble.
	if _, err := resolver(func(string) {}).LookupHost(t.Context(), "first.test"); err != nil {
		t.Fatal(err)
	}
	standard := net.DefaultResolver
	net.DefaultResolver = resolver(wait)
	t.Cleanup(func() { net.DefaultResolver = standard })
}

func resolver(wait func(label string)) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go answer(server, wait)
		return withoutDeadline{client}, nil
	}}
}

type withoutDeadline struct{ net.Conn }

func (withoutDeadline) SetDeadline(time.Time) error { return nil }

// answer serves one query. As with TCP, each message follows its length in two bytes.
func answer(conn net.Conn, wait func(label string)) {
	defer conn.Close()
	var size uint16
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return
	}
	var m dnsmessage.Message
	query, err := io.ReadAll(io.LimitReader(conn, int64(size)))
	if err != nil || m.Unpack(query) != nil {
		return
	}
	m.Response, m.Authoritative = true, true
	if q := m.Questions[0]; q.Type == dnsmessage.TypeA {
		label, _, _ := strings.Cut(q.Name.String(), ".")
		wait(label)
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: [4]byte{127, 0, 0, 1}},
		}}
	}
	response, err := m.Pack()
	if err != nil {
		return
	}
	binary.Write(conn, binary.BigEndian, uint16(len(response)))
	conn.Write(response)
}
