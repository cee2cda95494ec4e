// During development, the shop of ../embed serves the chat and the orders. Its
// cookie applies to all ports of localhost, so a login there also counts here.
const shop = { target: process.env.SHOP, ws: true };

export default { server: { proxy: { "/chat/": shop, "/orders/": shop, "/static/": shop } } };
