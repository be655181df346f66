package stamp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// A site is an element of an entity's files.
type site struct {
	client.File
	entity *entity
	file   *manifest.File
	found  []manifest.Span // in the unedited file
	err    error
	repeat bool   // the version is already written, by a parser or another pattern
	want   string // what the pattern must find in the end
}

// oneLine quotes text from the registry if it could start a line of a log or control a terminal.
func oneLine(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

func (p *site) position() string {
	if p.found == nil {
		return oneLine(p.Path)
	}
	return fmt.Sprintf("%s:%d", oneLine(p.Path), p.found[0].Line())
}

func (p *site) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %s: pattern %s %s", p.position(), p.entity.ID, oneLine(p.Pattern), fmt.Sprintf(format, args...))
}

// A claim says which entity a span belongs to.
type claim struct {
	manifest.Span
	entity *entity
}

// applyPatterns adds the patterns of the selected entities to the edits of the packages. It returns all errors at once.
func (s *stamper) applyPatterns(ctx context.Context, edits *workspace.Edits) ([]manifest.Edit, error) {
	claims := make(map[*manifest.File][]claim)
	for p, e := range s.bound {
		for _, at := range p.Locations() {
			claims[at.File] = append(claims[at.File], claim{at, e})
		}
	}
	var errs []error
	var files []*manifest.File
	sites := make(map[*manifest.File][]*site)
	for _, e := range s.entities {
		for _, p := range s.locate(ctx, e) {
			if p.file == nil {
				errs = append(errs, p.err)
			} else if p.err != nil || s.claim(ctx, p, claims) {
				if sites[p.file] = append(sites[p.file], p); len(sites[p.file]) == 1 {
					files = append(files, p.file)
				}
				if !p.repeat {
					s.result.Places++
				}
			}
		}
	}
	if s.result.Places == 0 && len(s.result.Missing) > 0 {
		errs = append(errs, fmt.Errorf("%s has none of the files; is it the root?", s.dir.Path))
	}
	s.noteStalePins(claims)
	index := make(map[string]int)
	for i, edit := range edits.Files {
		index[edit.Path] = i
	}
	for _, f := range files {
		i, ok := index[f.Path]
		if !ok {
			i, edits.Files = len(edits.Files), append(edits.Files, manifest.Edit{Path: f.Path, Old: f.Raw, New: f.Raw})
		}
		errs = append(errs, s.stampFile(ctx, &edits.Files[i], sites[f]))
	}
	return slices.DeleteFunc(edits.Files, func(e manifest.Edit) bool { return slices.Equal(e.Old, e.New) }), errors.Join(errs...)
}

// locate matches the patterns of a selected entity that the parsers do not supersede.
func (s *stamper) locate(ctx context.Context, e *entity) (sites []*site) {
	if !e.selected {
		return nil
	}
	var missing []string
	here := e.packages != nil
	for _, f := range e.Files {
		file, err := s.dir.Read(f.Path)
		p := &site{File: f, entity: e, file: file}
		switch gone := errors.Is(err, fs.ErrNotExist); {
		case e.superseded(f, gone, s.workspace):
			continue
		case gone && !f.Required:
			missing = append(missing, f.Path)
			continue
		case err != nil:
			p.err = fmt.Errorf("%s: %s: %w", oneLine(f.Path), e.ID, err)
		default:
			if p.found, err = s.match(ctx, p); err != nil {
				p.err = p.errorf("%v", err)
			} else if shapeOf(f, e.ID) == scannedVersion {
				p.err = p.checkManifest()
			}
			here = here || p.found != nil && !s.looksForeign(p)
		}
		sites = append(sites, p)
	}
	if e.cascaded() && !here && len(e.Files) > 0 {
		s.note("%s is skipped: its files seem to belong to another repository", e.ID)
		return nil
	}
	s.result.Missing = append(s.result.Missing, missing...)
	return sites
}

// looksForeign reports whether a cascaded entity without a package matches only because repositories use the same file
// names: it finds, instead of its own version, that of a manifest or of another entity.
func (s *stamper) looksForeign(p *site) bool {
	if !p.entity.cascaded() || p.found[1].Text == p.entity.CurrentVersion || p.found[1].Text == p.entity.version {
		return false
	}
	isMember, _ := s.workspace.Describes(p.file.Path)
	return isMember && p.entity.ParentVersionID == "" && shapeOf(p.File, p.entity.ID) == scannedVersion ||
		slices.ContainsFunc(s.byPath[p.file.Path], func(other *entity) bool {
			return other.CurrentVersion == p.found[1].Text && other.finds(p.found[1])
		})
}

// superseded reports whether a scan wrote f for something that the parsers now handle.
func (e *entity) superseded(f client.File, gone bool, w *workspace.Workspace) bool {
	return slices.ContainsFunc(e.packages, func(p *workspace.Package) bool {
		isMember, isPackage := w.Describes(path.Clean(f.Path))
		switch shapeOf(f, p.Name) {
		case scannedVersion:
			return gone || isPackage || hasVersion(p, f) || isMember && path.Base(f.Path) == "Cargo.toml"
		case scannedRange:
			return gone || isMember
		}
		return false
	})
}

// checkManifest checks a version pattern that "tesd scan" wrote, before it is applied in place of a
// parser. A JSON or TOML manifest must be valid, or else the ranges that refer to its package would
// go stale. In Cargo.toml, the pattern must also have matched the crate's own version:
//
//	[package]
//	version.workspace = true
//	[dependencies.log]
//	version = "0.4.0" # the pattern matches here, which is an error
func (p *site) checkManifest() error {
	if ext := path.Ext(p.file.Path); ext != ".json" && ext != ".toml" {
		return nil
	}
	if err := p.file.Parse(); err != nil {
		return err
	}
	if path.Base(p.file.Path) != "Cargo.toml" {
		return nil
	}
	root, matched := p.file.Root, p.found[1]
	for _, table := range []*manifest.Value{root, root.Get("package"), root.Get("workspace", "package")} {
		if v := table.Get("version"); v != nil && v.Span == matched {
			return nil
		}
	}
	return p.errorf("matches something other than the version of the crate")
}

// claim reports whether the pattern is to be applied. It is not if it finds something that its
// entity may not replace, or the version of another entity.
func (s *stamper) claim(ctx context.Context, p *site, claims map[*manifest.File][]claim) bool {
	var owner *entity
	for _, c := range claims[p.file] {
		if c.Overlaps(p.found[1]) && owner != p.entity {
			owner = c.entity
		}
	}
	isAllowed := owner == p.entity
	if !isAllowed {
		isAllowed, p.err = s.mayWriteSite(ctx, p)
	}
	switch {
	case p.err != nil: // stampFile reports it
	case !isAllowed:
		s.noteSkipped(p.position(), p.entity)
		s.result.Places++
		return false
	case owner == nil:
		claims[p.file] = append(claims[p.file], claim{p.found[1], p.entity})
	case owner.selected && owner.version == p.entity.version:
		p.repeat = true // a pattern would undo the spelling of PEP 440
		return owner == p.entity && !slices.ContainsFunc(owner.packages, func(p *workspace.Package) bool { return p.Ecosystem == workspace.Python })
	case p.entity.cascaded():
		s.note("%s: %s is skipped: this is the version of %s", p.position(), p.entity.ID, owner.ID)
		return false
	default:
		p.err = p.errorf("matches the version of %s", owner.ID)
	}
	return true
}

// stampFile applies patterns to edit.New, and verifies that the next run will find their versions.
func (s *stamper) stampFile(ctx context.Context, edit *manifest.Edit, sites []*site) error {
	f, err := manifest.Decode(edit.Path, edit.New)
	if err != nil {
		return err
	}
	var errs []error
	for _, p := range sites {
		if p.err != nil {
			errs = append(errs, p.err)
		} else if edited, err := s.set(ctx, f, p); err != nil {
			errs = append(errs, err)
		} else if edited, err = s.quote(edited, p); err != nil {
			errs = append(errs, err)
		} else {
			f = edited
		}
	}
	if errs != nil {
		return errors.Join(errs...)
	}
	for _, p := range sites {
		if groups, err := find(f, p.Pattern); err != nil {
			errs = append(errs, p.errorf("%v once version %s is there", err, p.want))
		} else if found := groups[1].Text; found != p.want && !(p.repeat && found == "v"+p.want) {
			errs = append(errs, p.errorf("would find %s there, and not the new version %s", version.Quote(groups[1].Text), p.want))
		} else if found != p.found[1].Text && hasDigest(groups[1]) {
			s.warn("%s: the digest decides which image runs, and it is not that of %s %s. Update the digest, or remove it.",
				p.position(), p.entity.ID, p.want)
		} else if found != p.found[1].Text && digestSuffix.MatchString(p.found[1].Text) {
			s.warn("%s: the image's digest was part of the pattern's group, so it is replaced too. Add the digest of %s %s if you need one.",
				p.position(), p.entity.ID, p.want)
		}
	}
	edit.New = f.Raw
	return errors.Join(errs...)
}

// set returns f with the version of the entity at the site.
func (s *stamper) set(ctx context.Context, f *manifest.File, p *site) (*manifest.File, error) {
	groups, err := find(f, p.Pattern)
	if err != nil {
		return nil, p.errorf("%v once the other versions are there", err)
	}
	e, old := p.entity, groups[1]
	if p.want = e.version; p.keeps(old.Text) {
		p.want = old.Text
	}
	if p.repeat && p.Replacement == "" || p.found[1].Text == p.want {
		return f, nil
	}
	// The errors do not quote the match, which could be a secret.
	if !e.named && !isVersionOrPlaceholder(old) {
		return nil, p.errorf("matches something other than a version; to replace that, name the entity")
	} else if p.Replacement == "" && strings.ContainsAny(old.Text, " \t\n\"';") && !isVersionOrPlaceholder(old) {
		return nil, p.errorf("matches more than a version in its first group")
	}
	if err := s.checkRivals(ctx, p); err != nil {
		return nil, err
	}
	isShort := !strings.Contains(old.Text, ".") && strings.Contains(p.want, ".")
	if !isShort && !p.repeat {
		if err := s.checkLowering(ctx, e, p.position(), old.Text, e.parse); err != nil {
			return nil, err
		}
	}
	r := manifest.Replacement{Span: old, New: p.want}
	if p.Replacement != "" && !onlyUnquotes(p.Replacement, groups) {
		whole := manifest.Replacement{Span: groups[0], New: expand(p.Replacement, p.want, groups)}
		if e.named || old.Text != "" && expand(p.Replacement, old.Text, groups) == whole.Text {
			r = whole
		} else {
			s.note("%s: only the version of %s is written; to apply its whole replacement, name the entity", p.position(), e.ID)
		}
	}
	if old.Text != p.want {
		s.result.Changes = append(s.result.Changes, workspace.Change{Path: p.Path, Line: old.Line(), EntityID: e.ID, OldVersion: old.Text, NewVersion: p.want})
	}
	return f.Apply([]manifest.Replacement{r})
}

// expand returns a replacement with v for $1, and the other groups for $2 and so on.
func expand(replacement, v string, groups []manifest.Span) string {
	pairs := []string{"$1", v}
	for n := 2; n < len(groups); n++ {
		pairs = append(pairs, fmt.Sprint("$", n), groups[n].Text)
	}
	return strings.NewReplacer(pairs...).Replace(replacement)
}

// keeps reports whether the step from old is smaller than the site's From.
func (p *site) keeps(old string) bool {
	from, err := version.ParseScope(p.From)
	was, now := p.entity.parse(old), p.entity.parse(p.entity.version)
	// A range that starts at a pre-release continues past it. A smaller step has a higher number.
	return err == nil && !was.IsZero() && !now.IsZero() && was.Final().StepTo(now) > from
}

var versionLike = lazyregexp.New(`(?i)^v?\d+\.\d[\w.+~-]*$`)

// isVersionOrPlaceholder reports whether a span is a whole version, or stands for one: "dev", "@VERSION@", or an empty value.
func isVersionOrPlaceholder(at manifest.Span) bool {
	before := cmp.Or(at.File.Text[max(at.Start-1, 0):at.Start], "\n")
	after := cmp.Or(at.File.Text[at.End:min(at.End+1, len(at.File.Text))], "\n")
	switch {
	case at.Text == "":
		return slices.Contains([]string{`""`, `''`, "=\n", "><"}, before+after) || strings.TrimSpace(at.File.Text) == ""
	case strings.ContainsAny(before+after, "0123456789"):
		return false
	}
	return placeholder.MatchString(at.Text) || version.Plausible(at.Text) || versionLike.MatchString(at.Text)
}
