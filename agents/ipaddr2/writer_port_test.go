//go:build slow

package main

import (
	"errors"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"holdfast/cluster/port"
	"holdfast/cluster/port/porttest"
	"holdfast/internal/rules/writerport"
)

func TestDrainOfTheWriterPort(t *testing.T) {
	n := porttest.Enter(t)
	if n == nil {
		return
	}
	inner, own, kernel := writerport.Inner(false), netip.AddrPortFrom(porttest.Node(false), writerport.Default), netlinkKernel{}
	wanted := port.Wanted{Port: writerport.Port{Number: writerport.Default, Target: inner}, ServerPort: 3306, Inner: inner}
	if err := new(port.Keeper).Apply(t.Context(), wanted); err != nil {
		t.Fatal(err)
	}
	n.Run("ip address add " + inner.String() + "/32 dev holdfast0")
	client, server := n.Connect(false, own)
	if err := kernel.RefuseConnections(t.Context(), inner, time.Minute); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Dial(false, own); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a new client gets %v, want a refusal", err)
	}
	n.Exchange(client, server)
	if ended, err := kernel.EndConnections(inner, func(connection) bool { return true }); err != nil || len(ended) != 1 {
		t.Fatalf("ended %v: %v", ended, err)
	}
	if _, err := client.Read([]byte{0}); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the old client gets %v, want a reset", err)
	}
}
