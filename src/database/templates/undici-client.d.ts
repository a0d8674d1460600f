/** The main module of undici also loads fetch, WebSocket and a cache, and replaces the dispatcher of fetch. */
declare module "undici/lib/dispatcher/client.js" {
  export { Client as default } from "undici";
}
