package server

import (
	"encoding/json/jsontext"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
)

// jsonLog is a fast path for hclog, whose reflection takes a seventh of a bump's CPU time. It handles
// info and above with string, number, boolean, error and duration values, and leaves the rest to hclog.
// The output is the same, except that durations are in milliseconds rather than nanoseconds.
type jsonLog struct {
	hclog.Logger
	out io.Writer // gets one line per Write
}

// newJSONLog returns a logger that writes to out, which must be safe for concurrent use.
func newJSONLog(name string, level hclog.Level, out io.Writer) hclog.Logger {
	return &jsonLog{hclog.New(&hclog.LoggerOptions{Name: name, Level: level, Output: out, JSONFormat: true}), out}
}

// Named returns a logger that adds a part to the name.
func (l *jsonLog) Named(name string) hclog.Logger { return &jsonLog{l.Logger.Named(name), l.out} }

func (l *jsonLog) Trace(msg string, args ...any) {
	if l.IsTrace() {
		l.Logger.Trace(msg, inMilliseconds(args)...)
	}
}

func (l *jsonLog) Debug(msg string, args ...any) {
	if l.IsDebug() {
		l.Logger.Debug(msg, inMilliseconds(args)...)
	}
}

func (l *jsonLog) Info(msg string, args ...any) {
	if l.IsInfo() && !l.write("info", msg, args) {
		l.Logger.Info(msg, inMilliseconds(args)...)
	}
}

func (l *jsonLog) Warn(msg string, args ...any) {
	if l.IsWarn() && !l.write("warn", msg, args) {
		l.Logger.Warn(msg, inMilliseconds(args)...)
	}
}

func (l *jsonLog) Error(msg string, args ...any) {
	if l.IsError() && !l.write("error", msg, args) {
		l.Logger.Error(msg, inMilliseconds(args)...)
	}
}

// inMilliseconds returns a copy of args with each duration as a number of milliseconds. hclog would write nanoseconds.
func inMilliseconds(args []any) []any {
	converted := slices.Clone(args)
	for i, arg := range args {
		if d, ok := arg.(time.Duration); ok {
			converted[i] = d.Milliseconds()
		}
	}
	return converted
}

// write writes a line. It returns false for an unsupported value type or a possibly duplicate key.
func (l *jsonLog) write(level, msg string, args []any) bool {
	if len(args)%2 != 0 {
		return false
	}
	b := append(make([]byte, 0, 512), `{"@level":"`+level+`","@message":`...)
	b = appendText(b, msg)
	b = appendText(append(b, `,"@module":`...), l.Name())
	b = time.Now().AppendFormat(append(b, `,"@timestamp":"`...), hclog.TimeFormatJSON)
	b = append(b, '"')
	for i := 0; i < len(args); i += 2 {
		key, ok := args[i].(string)
		if !ok || strings.HasPrefix(key, "@") || slices.Contains(args[:i], args[i]) {
			return false
		}
		b = append(appendText(append(b, ','), key), ':')
		switch v := args[i+1].(type) {
		case string:
			b = appendText(b, v)
		case int:
			b = strconv.AppendInt(b, int64(v), 10)
		case int64:
			b = strconv.AppendInt(b, v, 10)
		case uint64:
			b = strconv.AppendUint(b, v, 10)
		case bool:
			b = strconv.AppendBool(b, v)
		case error:
			b = appendText(b, v.Error())
		case time.Duration:
			b = strconv.AppendInt(b, v.Milliseconds(), 10)
		default:
			return false
		}
	}
	_, _ = l.out.Write(append(b, "}\n"...))
	return true
}

// appendText appends a JSON string. Invalid UTF-8 becomes U+FFFD.
func appendText(b []byte, s string) []byte {
	b, _ = jsontext.AppendQuote(b, s)
	return b
}
