package main

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netns"
)

// testClient is a connection to the floating IP.
type testClient struct {
	net.Conn
	reader *bufio.Reader
	server string // the node that has accepted the connection
}

// connect connects the client to the floating IP.
func (c *testCluster) connect(t *testing.T) *testClient {
	t.Helper()
	return c.connectFrom(t, c.clientNS, net.Dialer{}, floatingIP+":3306")
}

// connectFrom connects a client in a network namespace to an address and port.
func (c *testCluster) connectFrom(t *testing.T, namespace netns.NsHandle, dialer net.Dialer, address string) *testClient {
	t.Helper()
	client := &testClient{}
	dialer.Timeout, dialer.KeepAlive = time.Minute, -1 // with keepalives, the client itself notices a lost node
	c.inNamespace(t, namespace, func() {
		var err error
		if client.Conn, err = dialer.Dial("tcp", address); err != nil {
			t.Fatal(err)
		}
	})
	t.Cleanup(func() { client.Close() })
	client.reader = bufio.NewReader(client)
	if err := client.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	name, err := client.reader.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	client.server = strings.TrimSpace(name)
	return client
}

// checkServed sends 1 MiB to the server, and checks that the server returns the same data.
func (client *testClient) checkServed(t *testing.T) {
	t.Helper()
	data := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	sent := make(chan error, 1)
	go func() {
		_, err := client.Write(data)
		sent <- err
	}()
	back := make([]byte, len(data))
	_, err := io.ReadFull(client.reader, back)
	if err := errors.Join(err, <-sent); err != nil || !bytes.Equal(back, data) {
		t.Errorf("the connection to %s is broken: %v", client.server, err)
	}
}

// checkReset sends data, and waits until the connection is reset.
func (client *testClient) checkReset(t *testing.T) {
	t.Helper()
	_, err := client.Write([]byte("x"))
	if err == nil {
		_, err = client.Read(make([]byte, 1))
	}
	if err == nil || !strings.Contains(err.Error(), "reset") {
		t.Errorf("the client of %s was not reset: %v", client.server, err)
	}
}
