package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
)

// Calls are multiplexed over a connection, and responses arrive in any order. A frame is:
//
//	4 bytes  length of the rest, big-endian
//	uvarint  number of the call; the response has the same one
//	1 byte   a request: the method; a response: its status
//	rest     the message, or the text of an error
const frameHead = 4

// Status of a response.
const (
	statusOK byte = iota
	statusError
)

const (
	// maxFrame bounds the size of a frame. The largest command has 256 MiB, and the entities in its
	// result may take more. Text that another program sends starts with a larger number.
	maxFrame = 512 << 20

	firstRead  = 1 << 20   // initial allocation for a frame, whose length is untrusted
	readBuffer = 16 << 10  // most batches of commands and their results are smaller
	keepBuffer = 512 << 10 // the largest buffer that is kept for the next frame to write
)

var errFrameSize = errors.New("the message is too large to be sent")

// frame is a received frame. It owns its memory, because commands and results alias it after the call.
type frame struct {
	number uint64
	kind   byte // the method of a request, or the status of a response
	body   []byte
}

// frameConn reads and writes the frames of a connection. One goroutine reads.
type frameConn struct {
	conn net.Conn
	in   *bufio.Reader
	max  int // size of a frame

	writing chan struct{} // a cancelable mutex; guards buffer and writes
	buffer  []byte
}

func newFrameConn(conn net.Conn) *frameConn {
	return &frameConn{conn: conn, in: bufio.NewReaderSize(conn, readBuffer), max: maxFrame, writing: make(chan struct{}, 1)}
}

// read returns the next frame, or [io.ErrUnexpectedEOF] wherever the connection ends. The length may be forged, so the buffer only
// doubles as the bytes arrive.
func (f *frameConn) read() (frame, error) {
	head, err := f.in.Peek(frameHead)
	if err != nil {
		return frame{}, unexpected(err)
	}
	length := binary.BigEndian.Uint32(head)
	f.in.Discard(frameHead) // cannot fail after Peek
	if length > uint32(f.max) {
		return frame{}, ErrMalformed
	}
	size := int(length)
	b := make([]byte, min(size, firstRead))
	for got := 0; ; {
		n, err := io.ReadFull(f.in, b[got:])
		if err != nil {
			return frame{}, unexpected(err)
		}
		got += n
		if got == size {
			break
		}
		b = append(b, make([]byte, min(size-got, got))...)
	}
	d := Decoder{buf: b}
	read := frame{number: d.Uint(), kind: d.Byte()}
	read.body = d.buf
	return read, d.err
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// encode returns a frame. The frame may alias f.buffer, so the caller must hold f.writing until it is sent.
func (f *frameConn) encode(number uint64, kind byte, message any) ([]byte, error) {
	b := append(f.buffer[:0], make([]byte, frameHead)...)
	b = append(binary.AppendUvarint(b, number), kind)
	b, err := AppendMessage(b, message)
	if err != nil {
		return nil, err
	}
	if cap(b) <= keepBuffer {
		f.buffer = b
	}
	if len(b) > f.max {
		return nil, errFrameSize
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-frameHead))
	return b, nil
}

// write writes a frame. An error may leave a partial frame, so the connection must be closed. A peer that
// stops reading is disconnected, because it blocks every other call.
func (f *frameConn) write(b []byte) error {
	_, err := writeParts(f.conn, b)
	return err
}
