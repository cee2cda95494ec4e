// Command http is the smallest web server with a chat. Run it, and open
// http://localhost:8080/chat/.
package main

import (
	"errors"
	"log"
	"net/http"

	"example.com/chat"
)

func main() {
	node, err := chat.New(chat.Options{
		DataDir: "data/quickstart/http",

		// Every user can list all users and public rooms. Remove this line if
		// your users must not see each other, like the customers of a shop.
		PublicDirectory: true,
	})
	if err != nil {
		log.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.Handle("/chat/", node.Handler("/chat/"))

	log.Print("open http://localhost:8080/chat/")
	err = http.ListenAndServe("localhost:8080", mux)
	log.Fatal(errors.Join(err, node.Close()))
}
