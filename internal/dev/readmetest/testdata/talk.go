// A test puts this file beside the program of the README. It does what the page
// of that program would do for two users, prints the responses, and ends the
// process.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

func init() {
	go func() {
		request("GET", "/chat/", "", "")
		request("GET", "/chat/ui.js", "", "")
		alice := logIn("alice")
		bob := logIn("bob")
		users := request("POST", "/chat/raftchat.v1.AccountService/ListAccounts", bob, `{}`)
		fmt.Println("bob finds alice:", strings.Contains(string(users), `"alice"`))

		request("POST", "/chat/raftchat.v1.MessageService/Send", alice, `{"target": {"user": "bob"}, "text": "hello"}`)
		fmt.Printf("%s\n", request("POST", "/chat/raftchat.v1.MessageService/ListMessages", bob, `{"target": {"user": "alice"}}`))
		os.Exit(0)
	}()
}

// logIn creates an account, and returns its token.
func logIn(name string) string {
	account := `{"name": "` + name + `", "password": "correct horse"}`
	request("POST", "/chat/raftchat.v1.AccountService/Register", "", account)
	var session struct{ Token string }
	if err := json.Unmarshal(request("POST", "/chat/raftchat.v1.AccountService/Login", "", account), &session); err != nil {
		log.Fatal(err)
	}
	return session.Token
}

// request returns the body of a response. It waits while the program starts.
func request(method, path, token, body string) []byte {
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		r, err := http.NewRequest(method, "http://localhost:8080"+path, strings.NewReader(body))
		if err != nil {
			log.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil && time.Now().Before(end) {
			continue
		} else if err != nil {
			log.Fatal(err)
		}
		text, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err == nil && response.StatusCode == http.StatusOK {
			return text
		}
		if response.StatusCode != http.StatusServiceUnavailable || time.Now().After(end) {
			log.Fatalf("%s: %s, %v: %s", path, response.Status, err, text)
		}
	}
}
