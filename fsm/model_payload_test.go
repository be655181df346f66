package fsm_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tesd/tesd/fsm"
)

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// modelJSON writes canonical JSON with encoding/json, which sorts maps. Numbers are small integers here.
func modelJSON(v any) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err)
	}
	// encoding/json escapes two characters that RFC 8785 does not. No text in these tests has such an escape.
	return strings.NewReplacer(`\u2028`, "\u2028", `\u2029`, "\u2029", "\n", "").Replace(b.String())
}

type jsonObject = map[string]any

// without removes the members with the value of an absent field.
func without(o jsonObject, absent any, names ...string) jsonObject {
	for _, name := range names {
		if o[name] == absent {
			delete(o, name)
		}
	}
	return o
}

func entityObject(e fsm.Entity) jsonObject {
	files := []any{}
	for _, f := range e.Files {
		o := jsonObject{"path": f.Path, "pattern": f.Pattern, "replacement": f.Replacement, "description": f.Description,
			"defaultVersion": f.DefaultVersion, "required": f.Required, "from": f.From}
		files = append(files, without(without(o, "", "defaultVersion", "from"), false, "required"))
	}
	var group, dependsOn, labels, formerly any
	if e.Labels != nil {
		labels = e.Labels
	}
	if e.Formerly != nil {
		formerly = *e.Formerly
	}
	if e.Group != nil {
		group = *e.Group
	}
	if len(e.DependsOn) > 0 {
		list := []any{}
		for _, d := range e.DependsOn {
			list = append(list, jsonObject{"id": d.ID, "from": d.From})
		}
		dependsOn = list
	}
	return without(without(jsonObject{"scheme": e.Scheme, "group": group, "labels": labels, "formerly": formerly,
		"dependsOn": dependsOn, "id": e.ID, "type": e.Type, "currentVersion": e.CurrentVersion, "updateStrategy": e.UpdateStrategy,
		"parentVersionId": e.ParentVersionID, "files": files, "displayInUi": e.DisplayInUI, "displayName": e.DisplayName,
		"description": e.Description, "apiEndpointPrefix": e.APIEndpointPrefix, "cliCommandName": e.CLICommandName}, nil, "dependsOn", "group", "labels", "formerly"),
		"", "scheme", "currentVersion", "parentVersionId", "description", "apiEndpointPrefix", "cliCommandName")
}

func targetObject(t fsm.Target) jsonObject {
	o := jsonObject{"entityId": t.EntityID, "preid": t.Preid, "version": t.Version, "from": t.From}
	if t.Scope != 0 {
		o["scope"] = t.Scope.String()
	}
	return without(o, "", "entityId", "preid", "version", "from")
}

func bumpObject(b fsm.Bump) jsonObject {
	o := targetObject(fsm.Target{EntityID: b.EntityID, Scope: b.Scope, Version: b.Version, Preid: b.Preid, From: b.From})
	o["cascade"], o["expectedVersion"], o["reason"], o["ref"], o["once"] = b.Cascade, b.ExpectedVersion, b.Reason, b.Ref, b.Once
	if b.Contents != nil {
		o["contents"] = contentsObject(*b.Contents)
	}
	if b.Targets != nil {
		var targets []any
		for _, t := range *b.Targets {
			targets = append(targets, targetObject(t))
		}
		o["targets"] = targets
	}
	return without(without(o, "", "expectedVersion", "reason", "ref"), false, "once")
}

// requestObject returns the request as receipts contain it.
func requestObject(op fsm.Op) jsonObject {
	switch op := op.(type) {
	case fsm.Bump:
		o := bumpObject(op)
		o["dryRun"] = false
		return o
	case fsm.Batch:
		requests := []any{}
		for _, b := range op.Requests {
			requests = append(requests, bumpObject(b))
		}
		return jsonObject{"requests": requests, "dryRun": false}
	case fsm.Reserve:
		o := requestObject(op.Bump)
		if op.Claim != nil {
			o["claim"] = claimObject(op.Claim)
		}
		return o
	case fsm.Join:
		return without(jsonObject{"reservation": op.Reservation, "run": op.Lease.Run, "leaseMillis": op.Lease.Millis, "url": op.URL}, "", "url")
	case fsm.SetContents:
		o := jsonObject{"entityId": op.EntityID, "version": op.Version, "ref": op.Ref, "contents": contentsObject(op.Contents),
			"reservation": op.Reservation, "replace": op.Replace, "reason": op.Reason}
		return without(without(o, uint64(0), "reservation"), false, "replace")
	case fsm.Describe:
		return describeObject(op)
	case fsm.Progress:
		return progressObject(op)
	case fsm.Commit:
		return without(jsonObject{"reservation": op.Reservation, "ref": op.Ref, "reason": op.Reason}, "", "ref", "reason")
	case fsm.Abandon:
		o := jsonObject{"reservation": op.Reservation, "reuse": op.Reuse, "reason": op.Reason, "exclusive": op.Exclusive, "run": op.Run, "url": op.URL}
		if op.Failure != nil {
			o["failure"] = failureObject(op.Failure)
		}
		return without(without(o, "", "reason", "run", "url"), false, "exclusive")
	case fsm.Freeze, fsm.DeleteRegistry: // they have no receipt
		return jsonObject{"op": op}
	case fsm.Record:
		var versions []any
		for _, v := range op.Versions {
			o := jsonObject{"entityId": v.EntityID, "version": v.Version, "ref": v.Ref, "releasedAt": v.ReleasedAt}
			versions = append(versions, without(without(o, "", "ref"), int64(0), "releasedAt"))
		}
		if op.Source != nil {
			return jsonObject{"versions": versions, "source": sourceObject(*op.Source)}
		}
		return jsonObject{"versions": versions}
	case fsm.Revert:
		return without(jsonObject{"revision": op.Revision, "rest": op.Rest, "reuse": op.Reuse, "reason": op.Reason}, "", "reason")
	case fsm.Put:
		return entityObject(op.Entity)
	case fsm.Delete:
		return jsonObject{"entityId": op.EntityID}
	case fsm.Migrate:
		return jsonObject{"source": op.Source, "count": len(op.Entities), "sha256": modelHash(op.Entities)}
	case fsm.Apply:
		o := jsonObject{"prune": op.Prune, "count": len(op.Entities), "sha256": modelHash(op.Entities)}
		if op.Delete != nil {
			o["delete"] = op.Delete
		}
		for _, e := range op.Entities {
			if renames, _ := o["formerly"].([]any); formerOf(e) != "" {
				o["formerly"] = append(renames, jsonObject{"entityId": e.ID, "formerId": formerOf(e)})
			}
		}
		return o
	}
	panic("no such operation")
}

func modelHash(list []fsm.Entity) string {
	entities := []any{}
	for _, e := range list {
		entities = append(entities, entityObject(e))
	}
	sum := sha256.Sum256([]byte(modelJSON(entities)))
	return hex.EncodeToString(sum[:])
}

// modelIdentity is equal for two requests that may have the same idempotency key.
func modelIdentity(c fsm.Command) string {
	ifMatch := "none"
	if c.IfMatch != nil {
		ifMatch = decimal(*c.IfMatch)
	}
	if reserve, ok := c.Op.(fsm.Reserve); ok {
		reserve.Bump.Contents = nil
		c.Op = reserve
	}
	put, _ := c.Op.(fsm.Put)
	return fmt.Sprintf("%T %s %s %v %s", c.Op, c.Registry, ifMatch, put.CreateOnly, modelJSON(requestObject(c.Op)))
}

// edits returns what a put or an apply has changed in the entities that existed before.
func (m *model) edits(before, after *modelRegistry, o outcome) (edits []any) {
	if m.level < 11 || before == nil || o.Kind != "put" && o.Kind != "apply" {
		return nil
	}
	for _, c := range o.Changes {
		e, exists := after.entities[c.EntityID]
		old, existed := before.entities[c.EntityID]
		if !existed && formerOf(e) != "" {
			old, existed = before.entities[before.latest(formerOf(e))]
		}
		if !exists || !existed {
			continue
		}
		edits = append([]any{}, edits...) // not nil, even if no field differs
		byField := make(map[string]jsonObject)
		for side, entity := range map[string]fsm.Entity{"old": old, "new": e} {
			for field, value := range m.flatObject(entity) {
				if byField[field] == nil {
					byField[field] = jsonObject{"entityId": e.ID, "field": field}
				}
				byField[field][side] = value
			}
		}
		var ofFile []any // generated entities have at most one
		for _, field := range slices.Sorted(maps.Keys(byField)) {
			edit := byField[field]
			if edit["old"] == edit["new"] {
				continue
			}
			if m.level >= 12 && edit["old"] != nil && !keptOldValues.MatchString(field) {
				delete(edit, "old")
				edit["oldOmitted"] = true
			}
			switch {
			case !strings.HasPrefix(field, "files[0]"):
				edits = append(edits, edit)
			case len(e.Files) == 0:
				ofFile = []any{jsonObject{"entityId": e.ID, "field": "files[0]", "oldOmitted": true}}
			default:
				ofFile = append(ofFile, edit)
			}
		}
		edits = append(edits, ofFile...)
	}
	return edits
}

var keptOldValues = regexp.MustCompile(`^(displayInUi|formerly|parentVersionId|scheme|type|updateStrategy|dependsOn\..*|files\[0\]\.(from|required))$`)

// flatObject returns the JSON of an entity with its lists spread out, and with texts as values.
func (m *model) flatObject(e fsm.Entity) map[string]string {
	flat := make(map[string]string)
	for name, value := range entityObject(e) {
		switch name {
		case "id", "currentVersion":
		case "labels":
			for key, label := range e.Labels {
				flat["labels."+key] = label
			}
		case "dependsOn":
			for _, d := range e.DependsOn {
				flat["dependsOn."+d.ID] = d.From
			}
		case "files":
			for i, file := range value.([]any) {
				if m.level < 12 {
					flat["files."+e.Files[i].Path] += modelJSON(file)
					continue
				}
				for field, value := range file.(jsonObject) {
					if value != "" {
						flat[fmt.Sprintf("files[%d].%s", i, field)] = fmt.Sprint(value)
					}
				}
			}
		default:
			if value != "" {
				flat[name] = fmt.Sprint(value)
			}
		}
	}
	return flat
}

// seal makes a transaction with its payload and hash.
func (m *model) seal(c fsm.Command, r *modelRegistry, o outcome) modelTransaction {
	previous := strings.Repeat("0", 64)
	if len(r.log) > 0 {
		previous = r.log[len(r.log)-1].hash
	}
	request := requestObject(c.Op)
	if put, ok := c.Op.(fsm.Put); ok && m.level >= 13 && m.registries[c.Registry].continues(put.Entity) {
		sum := sha256.Sum256([]byte(c.Key + modelJSON(request)))
		request = without(jsonObject{"id": put.Entity.ID, "formerly": formerOf(put.Entity), "sha256": hex.EncodeToString(sum[:])}, "", "formerly")
	}
	if edits := m.edits(m.registries[c.Registry], r, o); edits != nil {
		request["edits"] = edits
	}
	payload := jsonObject{
		"clusterId": m.cluster.ClusterID, "registryId": c.Registry, "revision": o.Revision, "kind": o.Kind,
		"transactionId": modelTransactionID(m.cluster.ClusterID, c.Registry, o.Revision), "timestamp": o.Timestamp,
		"actor": o.Actor, "request": request, "changes": changeObjects(o.Changes), "previousHash": previous,
	}
	if strings.Contains("reserve commit abandon join progress", o.Kind) {
		payload["reserved"] = changeObjects(o.Reserved)
	}
	if o.Allocated != nil {
		payload["allocated"] = changeObjects(o.Allocated)
	}
	text := modelJSON(payload)
	sum := sha256.Sum256([]byte(text))
	return modelTransaction{o, modelJSON(payload["request"]), text, hex.EncodeToString(sum[:]), m.cluster.KeyID, m.named(c)}
}

func changeObjects(from []fsm.Change) []any {
	changes := []any{}
	for _, c := range from {
		change := jsonObject{"entityId": c.EntityID, "displayName": c.DisplayName, "oldVersion": nil, "newVersion": nil}
		if c.OldVersion != "" {
			change["oldVersion"] = c.OldVersion
		}
		if c.NewVersion != "" {
			change["newVersion"] = c.NewVersion
		}
		if c.Cause != "" {
			change["cause"] = c.Cause
		}
		changes = append(changes, change)
	}
	return changes
}

// modelTransactionID returns a UUID of version 8.
func modelTransactionID(cluster, registry string, revision uint64) string {
	sum := sha256.Sum256([]byte(cluster + "\x00" + registry + "\x00" + decimal(revision)))
	sum[6], sum[8] = sum[6]%16+0x80, sum[8]%64+0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[0:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

var (
	modelRegistryID = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)
	modelEntityID   = regexp.MustCompile(`^[A-Za-z0-9@:._~+/-]{1,256}$`)
	modelKeyShape   = regexp.MustCompile(`^[ -~]{1,255}$`)
)

func modelIDInShape(id string) bool {
	for part := range strings.SplitSeq(id, "/") {
		if part == "" || part == "." || part == ".." {
			return false
		}
	}
	return modelEntityID.MatchString(id)
}

func modelEntityInShape(e fsm.Entity) bool {
	for i, d := range e.DependsOn {
		if !modelIDInShape(d.ID) || slices.ContainsFunc(e.DependsOn[:i], func(other fsm.Dependency) bool { return other.ID == d.ID }) {
			return false
		}
	}
	return modelIDInShape(e.ID) && (e.ParentVersionID == "" || modelIDInShape(e.ParentVersionID)) &&
		utf8.ValidString(e.DisplayName) && slices.Contains([]string{"", "semver", "counter", "numeric", "pep440", monthly, weekly}, e.Scheme)
}

func modelBumpInShape(b fsm.Bump, level uint64) bool {
	if b.Once && (b.Ref == "" || b.EntityID == "") {
		return false
	}
	if b.Targets != nil { // the generator makes only well-formed targets
		return true
	}
	if b.Version != "" {
		_, ok := refParse(b.Version)
		ok = ok || level >= fsm.LedgerLevel && strings.ContainsAny(b.Version, "0123456789") // it may suit another scheme
		return ok && b.Scope == 0 && !b.Cascade && b.EntityID != "" && b.Preid == "" && modelIDInShape(b.EntityID)
	}
	if b.Preid != "" && !isPre(b.Scope) {
		return false
	}
	if b.EntityID == "" && (b.ExpectedVersion != "" || !b.Cascade) {
		return false
	}
	return b.Scope.String() != "scope(0)" && (b.EntityID == "" || modelIDInShape(b.EntityID))
}

// modelInShape makes those checks of Command.Check that random commands fail.
func modelInShape(c fsm.Command, level uint64) bool {
	if !modelRegistryID.MatchString(c.Registry) || c.Key != "" && !modelKeyShape.MatchString(c.Key) || !utf8.ValidString(c.Actor) {
		return false
	}
	if slices.ContainsFunc(bumpsOf(c.Op), func(b fsm.Bump) bool { return !modelBumpInShape(b, level) }) {
		return false
	}
	switch op := c.Op.(type) {
	case fsm.Batch:
		return len(op.Requests) > 0
	case fsm.Reserve:
		return (op.Bump.EntityID != "" || op.Bump.Targets != nil) && (op.Claim == nil || op.Claim.Lease.Millis > 0)
	case fsm.Join:
		return op.Lease.Millis > 0
	case fsm.Delete:
		return modelIDInShape(op.EntityID)
	}
	return !slices.ContainsFunc(entitiesOf(c.Op), func(e fsm.Entity) bool { return !modelEntityInShape(e) })
}

func bumpsOf(op fsm.Op) []fsm.Bump {
	switch op := op.(type) {
	case fsm.Bump:
		return []fsm.Bump{op}
	case fsm.Batch:
		return op.Requests
	case fsm.Reserve:
		return []fsm.Bump{op.Bump}
	}
	return nil
}

func entitiesOf(op fsm.Op) []fsm.Entity {
	switch op := op.(type) {
	case fsm.Put:
		return []fsm.Entity{op.Entity}
	case fsm.Migrate:
		return op.Entities
	case fsm.Apply:
		return op.Entities
	}
	return nil
}

// modelLevel returns the feature level that an operation requires.
func modelLevel(op fsm.Op) (level uint64) {
	since := func(n uint64, used bool) {
		if used {
			level = max(level, n)
		}
	}
	switch op := op.(type) {
	case fsm.Commit, fsm.Revert:
		level = 4
	case fsm.Reserve:
		level = 4
		since(7, op.Claim != nil)
		since(8, op.Claim != nil && op.Claim.URL != "")
	case fsm.Abandon:
		level = 4
		since(6, op.Exclusive)
		since(7, op.Run != "")
		since(8, op.Failure != nil)
	case fsm.Apply, fsm.AllowAccess, fsm.RevokeAccess, fsm.RotateKey:
		level = 5
	case fsm.Freeze:
		level = 6
		since(12, op.General)
	case fsm.DeleteRegistry, fsm.Audit:
		level = 6
	case fsm.Record:
		level = 6
		since(7, op.Source != nil)
	case fsm.SetContents:
		level = 9
	case fsm.Join:
		level = 7
		since(8, op.URL != "")
	case fsm.Renew, fsm.Progress, fsm.Describe:
		level = 7
	}
	for _, b := range bumpsOf(op) {
		since(4, b.Scope > fsm.Patch || b.Preid+b.Version+b.Ref != "")
		since(6, b.Scope == fsm.Next || b.From != "" || b.Once || b.Targets != nil)
		since(9, b.Contents != nil)
	}
	for _, e := range entitiesOf(op) {
		since(5, len(e.DependsOn) > 0)
		since(6, e.Scheme != "" || e.Group != nil)
		since(9, e.Labels != nil || e.Formerly != nil)
	}
	return level
}
