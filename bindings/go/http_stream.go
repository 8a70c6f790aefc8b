package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
)

// httpStream reads one JSON value per line. The first read sends the request.
type httpStream struct {
	owner     *httpConnection
	caller    *Client
	method    string
	given     arguments
	ctx, open context.Context // The second one also ends with the stream and with the client.
	end       func()
	body      io.Closer
	lines     *bufio.Reader // Nil while there is no response.
}

func (c *httpConnection) openStream(ctx context.Context, caller *Client, method string, given arguments) (valueSource, error) {
	open, end := c.whileOpen(ctx)
	// The copy lets the caller change its arguments before the first read.
	return &httpStream{owner: c, caller: caller, method: method, given: jsonOf(given).(map[string]any),
		ctx: ctx, open: open, end: end}, nil
}

func (s *httpStream) Close() error {
	s.end()
	return nil
}

func (s *httpStream) next() ([]byte, error) {
	for s.open.Err() == nil {
		if err := s.connect(); err != nil {
			return nil, orClosed(s.ctx, s.open, err)
		}
		line, failure := s.readLine()
		if len(line) > 0 {
			s.notePosition(line)
			return line, nil
		}
		s.body.Close()
		s.lines = nil
		if failure == nil {
			return nil, nil
		}
		continues := methods[s.method].kind == watchMethod && needsOtherMaster(failure)
		if !continues && s.open.Err() == nil {
			return nil, failure
		}
		pause(s.open, retryPauseStep)
	}
	return nil, orClosed(s.ctx, s.open, contextEnded(s.open, false))
}

func (s *httpStream) connect() error {
	if s.lines != nil {
		return nil
	}
	request, err := s.owner.requestFor(s.open, s.caller, s.method, s.given)
	if err != nil {
		return err
	}
	return s.owner.masters.send(s.open, request, func(body io.ReadCloser) error {
		s.body, s.lines = body, bufio.NewReader(body)
		return nil
	})
}

// readLine returns a value, an error, or at the end neither.
func (s *httpStream) readLine() ([]byte, *Error) {
	line, err := s.lines.ReadBytes('\n')
	if err == io.EOF && len(line) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, connectionFailure("the master of this stream", err, false).err
	}
	if failure := errorInJSON(line); failure != nil {
		failure.MayHaveBeenApplied = false // HTTP offers only streams that read.
		return nil, failure
	}
	return line, nil
}

func (s *httpStream) notePosition(line []byte) {
	var fields map[string]json.RawMessage
	if traits := methods[s.method]; traits.resumeField != "" && json.Unmarshal(line, &fields) == nil {
		s.given[traits.resumeArgument] = fields[traits.resumeField]
	}
}
