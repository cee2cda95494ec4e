/**
 * This module is the client for the operators of a chat cluster. It is separate
 * from the main module, so that other users do not download it.
 *
 *     const admin = createAdminClient(chat);
 *     await admin.updateAccount({ user: "mallory", disabled: true });
 *
 * @module
 */
import { createClient, type Client as Service } from "@connectrpc/connect";
import type { Client } from "./client.ts";
import { AdminService } from "./gen/chat/admin/v1/admin_pb.ts";

export type {
  Finding,
  GetClusterResponse,
  ManagedAccount,
  ManagedReport,
  Server,
  Sink,
} from "./gen/chat/admin/v1/admin_pb.ts";

/** AdminClient has the methods of chat.admin.v1.AdminService. */
export type AdminClient = Service<typeof AdminService>;

/**
 * createAdminClient returns an AdminClient that shares the session and the
 * nodes of a Client. It repeats calls and reports errors as that Client does.
 *
 * A call fails with the reason NOT_ALLOWED if the user is not an operator, and
 * with UNIMPLEMENTED if the host program does not serve AdminService.
 */
export const createAdminClient = (chat: Client): AdminClient => createClient(AdminService, chat.transport);
