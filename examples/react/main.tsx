import { ChatApp, ChatUnread, type CardProps } from "chat-client/react";
import { createRoot } from "react-dom/client";

function Order({ data }: CardProps<{ id: string; number: number; item: { name: string; price: string } }>) {
  return <a href={`/orders/${data.id}`}>Order {data.number}: {data.item.name} for {data.item.price}</a>;
}

createRoot(document.getElementById("root")!).render(
  <main>
    <h1>Messages <ChatUnread /></h1>
    <ChatApp cards={{ order: Order }} />
  </main>,
);
