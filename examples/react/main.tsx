import { ChatRoom, ChatUnread, type CardProps } from "chat-client/react";
import { createRoot } from "react-dom/client";

function Order({ data }: CardProps<{ id: string; item: { name: string; price: string } }>) {
  return <a href={`/orders/${data.id}`}>Order {data.id}: {data.item.name} for {data.item.price}</a>;
}

createRoot(document.getElementById("root")!).render(
  <main>
    <h1>Messages <ChatUnread /></h1>
    <ChatRoom roomKey="order:1" cards={{ order: Order }} />
  </main>,
);
