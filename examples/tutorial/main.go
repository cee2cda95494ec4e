package main

import (
	"cmp"
	"context"
	"log"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"example.com/chat"
)

func main() {
	options := chat.Options{
		NodeID:          os.Getenv("NODE"), // unique, and stays with its DataDir
		DataDir:         "data/" + os.Getenv("NODE"),
		Advertise:       "http://" + os.Getenv("ADDRESS") + "/chat/",
		Seeds:           []string{"http://localhost:8001/chat/", "http://localhost:8002/chat/", "http://localhost:8003/chat/"},
		BootstrapExpect: 3,
		ClusterSecret:   []byte(os.Getenv("SECRET")),
		TrustedProxies:  []string{"127.0.0.1"},
		Logger:          chat.SlogLogger(slog.Default()),
	}
	options.Authenticator = currentUser
	options.LookupUser = findUser
	options.Bots = map[string]chat.Bot{"assistant": {DisplayName: "Assistant", Answer: answer}}

	files, err := openBucket(cmp.Or(os.Getenv("BUCKET"), "bucket"))
	if err != nil {
		log.Fatal(err)
	}
	options.Bucket = files
	options.BackupWindow = 7 * 24 * time.Hour

	node, err := chat.New(options)
	if err != nil {
		log.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.Handle("/chat/", node.Handler("/chat/"))
	mux.Handle("GET /health", checkHealth(node))
	site := &http.Server{Addr: cmp.Or(os.Getenv("ADDRESS"), "localhost:8001"), Handler: mux}
	site.Handler = withUser(mux)
	mux.HandleFunc("GET /login/{user}", logIn)
	mux.Handle("POST /orders", placeOrder(node))
	mux.HandleFunc("GET /{$}", showShop)

	stopping, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	go func() {
		log.Print(site.ListenAndServe())
		stop()
	}()

	<-stopping.Done()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := node.Drain(ctx); err != nil { // first, because an open request delays Shutdown
		log.Print(err)
	}
	if err := site.Shutdown(ctx); err != nil {
		log.Print(err)
	}
	if err := node.Close(); err != nil {
		log.Fatal(err)
	}
}
