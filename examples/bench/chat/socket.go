//go:build unix

package main

import (
	"context"
	"fmt"

	"github.com/gobwas/ws"
	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/wsclient"
	"example.com/chat/rpc/chatpb"
)

// socketConn is a WebSocket.
type socketConn struct {
	conn  *wsclient.Conn
	token *string // nil after the first call
}

func dialSocket(ctx context.Context, addr, user string) (userConn, error) {
	header := browserHeader.Clone()
	header.Set("Origin", "https://"+addr)
	dialer := ws.Dialer{
		Protocols: []string{"raftchat.v1"},
		Header:    ws.HandshakeHeaderHTTP(header),
	}

	conn, err := wsclient.Dial(ctx, dialer, "wss://"+addr+"/chat/socket")
	if err != nil {
		return nil, err
	}
	return &socketConn{conn, &user}, nil
}

func (c *socketConn) send(request *chatpb.SendRequest) error {
	if err := c.writeCall(1, chatpb.MessageService_Send_FullMethodName, request); err != nil {
		return err
	}
	_, err := c.read()
	return err
}

func (c *socketConn) subscribe(request *chatpb.SubscribeRequest) (frameReader, error) {
	return c.read, c.writeCall(1, chatpb.EventService_Subscribe_FullMethodName, request)
}

func (c *socketConn) writeCall(id uint32, method string, request proto.Message) error {
	data, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	data, err = proto.Marshal(&chatpb.SocketRequest{Id: id, Method: method, Request: data, Token: c.token})
	if err != nil {
		return err
	}
	c.token = nil
	return c.conn.Write(ws.NewBinaryFrame(data))
}

// read returns the next frame of a subscription, or nil for a response.
func (c *socketConn) read() ([]byte, error) {
	data, err := c.conn.Read()
	if err != nil {
		return nil, err
	}

	if frame, ok := findField(data, socketFrameField); ok {
		return frame, nil
	}

	var response chatpb.SocketResponse
	if err := proto.Unmarshal(data, &response); err != nil {
		return nil, err
	}
	if failure := response.GetFailure(); failure != nil {
		return nil, fmt.Errorf("the call has failed: %v", failure)
	}
	return nil, nil
}
