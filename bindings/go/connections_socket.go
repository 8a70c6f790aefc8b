//go:build cgo && !cluster_pure

package cluster

import (
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

const (
	relayLinger    = 5 * time.Second  // How long one direction may outlast the other.
	relayStallMax  = 10 * time.Second // How long a peer may take or acknowledge nothing.
	tcpUserTimeout = 18               // Linux's TCP_USER_TIMEOUT.
)

// socketOf takes ownership of the connection, and returns a socket that carries its bytes.
func socketOf(conn net.Conn) (int, error) {
	// A type that embeds one of these has a descriptor too, but may buffer or transform the bytes.
	switch conn.(type) {
	case *net.TCPConn, *net.UnixConn:
		defer conn.Close()
		return duplicateSocket(conn.(syscall.Conn))
	}
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		conn.Close()
		return -1, err
	}
	file := os.NewFile(uintptr(pair[0]), "libcluster's connection")
	defer file.Close()
	local, err := net.FileConn(file)
	if err != nil {
		conn.Close()
		syscall.Close(pair[1])
		return -1, err
	}
	go relayConnection(conn, local)
	return pair[1], nil
}

func duplicateSocket(conn syscall.Conn) (int, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return -1, err
	}
	var own uintptr
	var failure syscall.Errno
	err = raw.Control(func(socket uintptr) {
		own, _, failure = syscall.Syscall(syscall.SYS_FCNTL, socket, syscall.F_DUPFD_CLOEXEC, 0)
	})
	if failure != 0 {
		return -1, failure
	}
	return int(own), err
}

// relayConnection copies in both directions until one ends, and closes both connections.
func relayConnection(remote, local net.Conn) {
	defer remote.Close()
	defer local.Close()
	remote.SetDeadline(time.Time{}) // The host's handshake may have left one.
	limitSilence(remote)
	ended := make(chan struct{}, 2)
	forward := func(to, from net.Conn) {
		// An embedded WriteTo would bypass the Read of a wrapper.
		io.Copy(stallLimited{to}, struct{ io.Reader }{from})
		ended <- struct{}{}
		if half, ok := to.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
			to.Close()
		}
	}
	go forward(remote, local)
	go forward(local, remote)
	<-ended
	select {
	case <-ended:
	case <-time.After(relayLinger):
	}
}

// limitSilence makes the TCP connection under a *tls.Conn notice a network that is cut. The library
// cannot see that through a socket pair.
func limitSilence(conn net.Conn) {
	switch known := conn.(type) {
	case interface{ NetConn() net.Conn }:
		limitSilence(known.NetConn())
	case syscall.Conn:
		if raw, err := known.SyscallConn(); err == nil {
			raw.Control(func(socket uintptr) {
				syscall.SetsockoptInt(int(socket), syscall.IPPROTO_TCP, tcpUserTimeout, int(relayStallMax.Milliseconds()))
			})
		}
	}
}

// stallLimited closes a connection whose Write hangs. Not every net.Conn has deadlines.
type stallLimited struct{ conn net.Conn }

func (s stallLimited) Write(data []byte) (int, error) {
	defer time.AfterFunc(relayStallMax, func() { s.conn.Close() }).Stop()
	return s.conn.Write(data)
}
