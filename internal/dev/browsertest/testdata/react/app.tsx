// This application uses all features of chat-client/react, for TestReact.
import { ChatRoom, ChatRoomList, ChatUnread, useMirror, type CardProps } from "chat-client/react";
import { createContext, use, useEffect, useState } from "react";

const CountCards = createContext((_: number) => {});

function Poll({ data }: CardProps<{ question: string }>) {
  const [votes, setVotes] = useState(0);
  const count = use(CountCards);
  useEffect(() => {
    count(1);
    return () => count(-1);
  }, []);
  return <button onClick={() => setVotes(votes + 1)}>{data.question} {votes} votes</button>;
}

function Rating({ text }: { text: string }) {
  const [stars, setStars] = useState(0);
  if (text === "a broken poll") throw new Error("expected");
  return <button onClick={() => setStars(stars + 1)}>{stars} stars for {text}</button>;
}

const Closed = ({ reason }: { reason: string }) => (reason ? <p>closed: {reason}</p> : null);

export function App({ firstKey }: { firstKey: string }) {
  const [key, setKey] = useState(firstKey);
  const [unread, setUnread] = useState(0);
  const [cards, setCards] = useState(0);
  const titles = useMirror((mirror) => mirror.rooms.map((r) => r.room.displayName).sort());
  return (
    <CountCards value={(n) => setCards((old) => old + n)}>
      <b id="titles">{titles?.join()}</b> <b id="unread">{unread}</b> <b id="cards">{cards}</b>
      <ChatUnread onUnread={({ count }) => setUnread(count)} /> <chat-unread room="none" />
      <ChatRoom
        roomKey={key}
        cards={{ poll: Poll }}
        messageFooter={(message) => <Rating text={message.text} />}
        readOnlyNotice={(room) => <Closed reason={room.data} />}
      />
      <ChatRoomList
        style={{ height: 200 }}
        filter={(room) => room.key !== key}
        roomLabel={(room) => `${room.displayName} with ${cards} cards`}
        onOpen={({ key }) => setKey(key)}
      />
    </CountCards>
  );
}
