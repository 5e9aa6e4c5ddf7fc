package controller

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestScripts runs the scripts in testdata. Each line that starts with a letter is a request. The lines after it are
// the response and the proposed records, which are then applied. OTTLA_UPDATE=1 go test rewrites them.
//
//	cluster brokers=3 racks=a,b,c [dirs=2] [prop key=value]   a new cluster with active brokers
//	create NAME partitions=3 rf=1 [assign=1,2;2,3] [key=value ...] [validate]   (several: separated by +)
//	delete NAME ...    grow NAME count=5 [assign=1;2]
//	set|del|append|subtract TYPE NAME key=value ...    replace TYPE NAME key=value ...
//	fence|unfence|stop|unregister BROKER    clean|unclean BROKER [DIR ...]    ids BROKER    feature NAME LEVEL [safe|unsafe]
//	lose BROKER DIR ...    assign BROKER DIR TOPIC:PARTITION ...    (log dirs are numbered from 0)
//	isr TOPIC:PARTITION 1,2,3 [recovering]    as the leader proposes it    elect preferred|unclean [TOPIC:PARTITION ...]
//	move TOPIC:PARTITION 1,2,3 [keep]    keep: with as many replicas as before    cancel TOPIC:PARTITION
//	activate    the controller begins to watch brokers    beat BROKER ...    wait SECONDS
//	show TOPIC
func TestScripts(t *testing.T) { wiretest.Stories(t, runScript) }

type script struct {
	t      testing.TB
	c      *Controller
	img    *image.Image
	offset int64
	ids    uint64
	dirs   int // log dirs of each broker
	now    time.Time
	out    strings.Builder
}

func runScript(t *testing.T, text string) string {
	s := &script{t: t}
	for lines := bufio.NewScanner(strings.NewReader(text)); lines.Scan(); {
		line := lines.Text()
		if strings.HasPrefix(line, "  ") {
			continue // what it printed last time
		}
		s.out.WriteString(line + "\n")
		if line != "" && !strings.HasPrefix(line, "#") {
			s.line(strings.Fields(line))
		}
	}
	return s.out.String()
}

func (s *script) uuid() (u wire.UUID) {
	s.ids++
	binary.BigEndian.PutUint64(u[8:], 0xf00+s.ids)
	return u
}

func (s *script) line(words []string) {
	if words[0] == "cluster" {
		s.cluster(words[1:])
		return
	}
	if words[0] == "show" {
		for _, p := range s.img.Topic(words[1]).Partitions {
			fmt.Fprintf(&s.out, "  %s\n", s.print(reflect.ValueOf(*p)))
		}
		return
	}
	switch words[0] {
	case "activate":
		s.c.Activate(s.now, s.img)
	case "wait":
		s.wait(time.Duration(number(words[1])) * time.Second)
	case "beat":
		for _, id := range words[1:] {
			s.submit(s.heartbeat(number(id)))
		}
	default:
		s.submit(s.request(words[0], words[1:]))
	}
}

func (s *script) submit(req message.Request) {
	r := s.must(req)
	s.response(reflect.ValueOf(r.Response).Elem())
	s.apply(r.Records, true)
}

// wait lets the controller do what it does by itself.
func (s *script) wait(d time.Duration) {
	end := s.now.Add(d)
	for next := s.c.Deadline(); !next.IsZero() && !next.After(end); next = s.c.Deadline() {
		s.now = next
		r := s.c.Tick(next, View{Image: s.img, NextOffset: s.offset})
		if r.Records != nil {
			fmt.Fprintf(&s.out, "  %s\n", r.Why)
		}
		s.apply(r.Records, true)
	}
	s.now = end
}

func (s *script) apply(records []image.Record, print bool) {
	d := image.NewDelta(s.img)
	for _, rec := range records {
		if print {
			fmt.Fprintf(&s.out, "  + %s%s v%d\n", reflect.TypeOf(rec.Record).Elem().Name(), s.print(reflect.ValueOf(rec.Record).Elem()), rec.Version)
		}
		require.NoError(s.t, d.Apply(s.offset, 1, rec))
		s.offset++
	}
	s.img = d.Image()
}

// cluster bootstraps a cluster whose brokers are all active.
func (s *script) cluster(args []string) {
	properties := make(map[string]string)
	brokers, racks := 1, []string(nil)
	s.dirs = 1
	for _, a := range args {
		key, value, _ := strings.Cut(a, "=")
		switch key {
		case "brokers":
			brokers, _ = strconv.Atoi(value)
		case "dirs":
			s.dirs, _ = strconv.Atoi(value)
		case "racks":
			racks = strings.Split(value, ",")
		default:
			properties[key] = value
		}
	}
	layers, err := config.NewLayers(properties)
	require.NoError(s.t, err)
	s.c = New(Options{NodeID: 1, Config: layers, NewUUID: s.uuid, Rand: func(int) int { return 0 }})
	s.img, s.offset, s.now = image.Empty(), 0, time.Unix(1000, 0)
	s.apply(s.c.Bootstrap(image.DefaultLevels()), false)
	for id := 1; id <= brokers; id++ {
		reg := s.registration(int32(id), -1)
		if racks != nil {
			reg.Rack = &racks[id-1]
		}
		s.apply(s.must(reg).Records, false)
		s.apply(s.must(s.heartbeat(int32(id))).Records, false)
	}
}

func (s *script) must(req message.Request) Result {
	r, err := s.c.Handle(s.now, View{Image: s.img, NextOffset: s.offset}, req)
	require.NoError(s.t, err)
	return r
}

func (s *script) registration(id int32, previous int64) *message.BrokerRegistrationRequest {
	r := message.NewBrokerRegistrationRequest()
	r.BrokerId, r.IncarnationId, r.PreviousBrokerEpoch = id, s.uuid(), previous
	r.Rack = nil
	for n := range s.dirs {
		r.LogDirs = append(r.LogDirs, logDir(id, n))
	}
	for _, f := range image.SupportedFeatures() {
		r.Features = append(r.Features, message.BrokerRegistrationRequestFeature{Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max})
	}
	return r
}

func logDir(broker int32, n int) wire.UUID { return wire.UUID{14: 0xd, 15: byte(n<<4) | byte(broker)} }

func (s *script) heartbeat(id int32) *message.BrokerHeartbeatRequest {
	r := message.NewBrokerHeartbeatRequest()
	r.BrokerId, r.BrokerEpoch, r.CurrentMetadataOffset = id, s.img.Broker(id).Epoch, s.offset
	return r
}

// response prints error codes and messages, one line for each element of the response's innermost array.
func (s *script) response(v reflect.Value) {
	found := false
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct && v.Type().Field(i).Name != "UnknownTags" && v.Type().Field(i).Name != "Configs" {
			for k := range f.Len() {
				s.response(f.Index(k))
				found = true
			}
		}
	}
	if !found {
		fmt.Fprintf(&s.out, "  = %s\n", s.printResult(v))
	}
}

func (s *script) printResult(v reflect.Value) string {
	var parts []string
	for i := range v.NumField() {
		f, name := v.Field(i), v.Type().Field(i).Name
		switch {
		case name == "ErrorCode":
			parts = append(parts, errcode.Code(f.Int()).Name())
		case name == "UnknownTags" || name == "Configs" || name == "TopicConfigErrorCode" || name == "ResourceType" || f.IsZero():
		default:
			parts = append(parts, name+":"+s.value(f))
		}
	}
	return strings.Join(parts, " ")
}

// print lists the fields that are not zero, null or empty.
func (s *script) print(v reflect.Value) string {
	var parts []string
	for i := range v.NumField() {
		f := v.Field(i)
		if f.IsZero() {
			continue
		}
		parts = append(parts, v.Type().Field(i).Name+":"+s.value(f))
	}
	return "{" + strings.Join(parts, " ") + "}"
}

func (s *script) value(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case wire.UUID:
		return fmt.Sprintf("#%x", binary.BigEndian.Uint64(x[8:]))
	case []wire.UUID:
		var ids []string
		for _, u := range x {
			ids = append(ids, fmt.Sprintf("#%x", binary.BigEndian.Uint64(u[8:])))
		}
		return fmt.Sprint(ids)
	case *string:
		return strconv.Quote(*x)
	}
	if v.Kind() == reflect.Slice && v.Len() > 0 && v.Index(0).Kind() == reflect.Struct {
		return fmt.Sprintf("(%d)", v.Len())
	}
	return fmt.Sprint(v.Interface())
}
