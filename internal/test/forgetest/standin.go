package forgetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// Token is the only token that a stand-in accepts.
const Token = "forge-token-of-the-test"

// pageSize is small, so that every test with a few pull requests needs several pages.
const pageSize = 2

// A StandIn imitates the API of GitHub or GitLab for the repository acme/ui.
type StandIn struct {
	URL string

	mu          sync.Mutex
	releases    []Release
	pulls       []Pull
	quirks      Quirks
	interceptor func(http.ResponseWriter, *http.Request) bool
}

// Quirks are the answers that a real forge gives only now and then, or only to some projects.
type Quirks struct {
	UnseenBranch int  // how many more attempts to open a pull request do not find its branch
	LateMerge    int  // how many more searches for merged pull requests miss the latest pull request
	LostAnswer   bool // a pull request is opened, but the answer is 502
	ManyAssets   bool // GitHub times out on a page of more than ten releases
	ReleasesOff  bool // the project on GitLab has turned its releases off
}

// SetQuirks replaces the quirks, of which a new stand-in has none.
func (s *StandIn) SetQuirks(q Quirks) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quirks = q
}

// A Release is a release that a stand-in has stored.
type Release struct {
	Tag, Title, Notes  string
	Prerelease, Latest bool
	Draft              bool
}

// A Pull is a pull request that a stand-in has stored. Its number is its position, counted from 1.
type Pull struct {
	Head, Base, Title, Body string
	Closed, FromFork        bool
	MergeCommit             string

	isMerging bool // set only in what [StandIn.listed] returns
}

func newStandIn(t testing.TB, header, credentials string, mux *http.ServeMux) *StandIn {
	s := new(StandIn)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		switch {
		case s.interceptor != nil && s.interceptor(w, r):
		case r.Header.Get(header) != credentials:
			reply(w, http.StatusUnauthorized, object{"message": "Bad credentials"})
		default:
			mux.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// Intercept shows each request to a function first, which reports whether it has answered. Nil removes the function.
func (s *StandIn) Intercept(f func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.interceptor = f
}

// Releases returns the releases, oldest first.
func (s *StandIn) Releases() []Release {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.releases)
}

// Pulls returns the pull requests, oldest first.
func (s *StandIn) Pulls() []Pull {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.pulls)
}

// AddRelease stores a release that somebody else has created.
func (s *StandIn) AddRelease(r Release) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releases = append(s.releases, r)
}

// AddPull stores a pull request that somebody else has opened.
func (s *StandIn) AddPull(p Pull) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulls = append(s.pulls, p)
}

// ClosePull closes a pull request without a merge.
func (s *StandIn) ClosePull(number int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulls[number-1].Closed = true
}

// MarkMerged records that a commit has merged a pull request.
func (s *StandIn) MarkMerged(number int, commit string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulls[number-1].Closed, s.pulls[number-1].MergeCommit = true, commit
}

type object = map[string]any

func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}

// fields returns the body of a request with all values as text.
func fields(r *http.Request) map[string]string {
	var body object
	json.NewDecoder(r.Body).Decode(&body)
	texts := make(map[string]string)
	for name, value := range body {
		texts[name] = fmt.Sprint(value)
	}
	return texts
}

func (s *StandIn) hasRelease(tag string) bool {
	return slices.ContainsFunc(s.releases, func(r Release) bool { return r.Tag == tag && !r.Draft })
}

func (s *StandIn) getRelease(w http.ResponseWriter, r *http.Request) {
	if s.hasRelease(r.PathValue("tag")) {
		reply(w, http.StatusOK, object{"tag_name": r.PathValue("tag")})
	} else {
		reply(w, http.StatusNotFound, object{"message": "Not Found"})
	}
}

// open stores a new pull request unless its branches have an open one, and returns its number or 0.
func (s *StandIn) open(p Pull) int {
	if slices.ContainsFunc(s.pulls, func(q Pull) bool { return q.Head == p.Head && q.Base == p.Base && !q.Closed && !q.FromFork }) {
		return 0
	}
	s.pulls = append(s.pulls, p)
	return len(s.pulls)
}

// edit changes the pull request in the path of a request, and returns its number.
func (s *StandIn) edit(r *http.Request, title, body string, closed bool) int {
	number, _ := strconv.Atoi(r.PathValue("number"))
	if p := &s.pulls[number-1]; closed {
		p.Closed = true
	} else {
		p.Title, p.Body = title, body
	}
	return number
}

// listed returns a pull request as the API shows it. GitLab pushes a merge while the merge request
// is locked, and records it afterwards (app/services/merge_requests/merge_service.rb). That GitHub
// lists a pull request as open for that time is an assumption.
func (s *StandIn) listed(number int) Pull {
	p := s.pulls[number-1]
	if s.quirks.LateMerge > 0 && number == len(s.pulls) && p.MergeCommit != "" {
		p.Closed, p.MergeCommit, p.isMerging = false, "", true
	}
	return p
}

// replyOpened answers the request that has opened a pull request. Any gateway can lose the answer
// of the server behind it (RFC 9110, section 15.6.3).
func (s *StandIn) replyOpened(w http.ResponseWriter, pull object) {
	if s.quirks.LostAnswer {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	reply(w, http.StatusCreated, pull)
}

// listPulls answers with one page of the matching pull requests, latest first.
func (s *StandIn) listPulls(w http.ResponseWriter, r *http.Request, matches func(Pull) bool, describe func(number int) object) {
	all := []object{}
	for i := range slices.Backward(s.pulls) {
		if matches(s.listed(i + 1)) {
			all = append(all, describe(i+1))
		}
	}
	if state := r.FormValue("state"); state == "merged" || state == "closed" {
		s.quirks.LateMerge--
	}
	s.replyWithPage(w, r, all)
}

// replyWithPage answers with the page of a list that a request asks for.
func (s *StandIn) replyWithPage(w http.ResponseWriter, r *http.Request, all []object) {
	page, _ := strconv.Atoi(r.FormValue("page"))
	page = max(page, 1)
	if page*pageSize < len(all) {
		query := r.URL.Query()
		query.Set("page", strconv.Itoa(page+1))
		w.Header().Set("Link", fmt.Sprintf(`<%s%s?%s>; rel="next"`, s.URL, r.URL.EscapedPath(), query.Encode()))
	}
	reply(w, http.StatusOK, all[min((page-1)*pageSize, len(all)):min(page*pageSize, len(all))])
}

func (p Pull) sourceID() int {
	if p.FromFork {
		return 2
	}
	return 1
}
