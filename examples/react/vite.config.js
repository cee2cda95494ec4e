// During development, the shop of ../embed serves the chat and the orders. Its
// cookie applies to all ports of localhost, so a login there also counts here.
const shop = { target: process.env.SHOP, ws: true };
const paths = ["/chat/", "/orders/", "/static/", "/translate", "/logout"];

export default { server: { proxy: Object.fromEntries(paths.map((path) => [path, shop])) } };
