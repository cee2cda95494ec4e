import{A as d,C as m,h as e,i as u,l as t,m as c,n as a,o as s,s as n,t as r,v as i,w as p}from"./chunk-MW2XIVDQ.js";var v=e(btoa(`
raftchat/admin/v1/admin.protoraftchat.admin.v1"\xD1
ManagedAccount%
\x07account (\v2.raftchat.v1.Account
\bdisabled (\b
\fstored_bytes (
\vquota_bytes (H\0\x88

file_bytes (
file_quota_bytes (H\x88B
\f_quota_bytesB
_file_quota_bytes"\xF7
\rManagedReport#
report (\v2.raftchat.v1.Report/
\vcreate_time (\v2.google.protobuf.Timestamp
room (\v2.raftchat.v1.Room
message_deleted (\b0
\fresolve_time (\v2.google.protobuf.Timestamp
\bresolver (	

resolution\x07 (	"h
Sink\f
name (	&
lag (\v2.google.protobuf.Duration*
\x07max_lag (\v2.google.protobuf.Duration"g
ListAccountsRequest
\x07pattern (	
	page_size (

page_token (	
preview_deletion (\b"\xA2
ListAccountsResponse3
\baccounts (\v2!.raftchat.admin.v1.ManagedAccount
next_page_token (	<
deletion_preview (\v2".raftchat.admin.v1.DeletionPreview"\xF2
DeletionPreview
\x07deleted (\b
\berasable (\b
\fheld_room_id (	
erasure_held_room_id (	2
\vowned_rooms< (\v2.raftchat.admin.v1.RoomSample6
abandoned_rooms= (\v2.raftchat.admin.v1.RoomSample
deleted_direct_rooms> (\r"/
ListLargestAccountsRequest
	page_size ("R
\x1BListLargestAccountsResponse3
\baccounts (\v2!.raftchat.admin.v1.ManagedAccount"\x8B
CreateAccountRequest
\foperation_id (	\f
name (	&
kind (2.raftchat.v1.AccountKind
\bpassword (	B\x80
\boperator (\b"K
CreateAccountResponse2
\x07account (\v2!.raftchat.admin.v1.ManagedAccount"\xB5
UpdateAccountRequest
\foperation_id (	\f
user (	&
kind (2.raftchat.v1.AccountKind
\bpassword (	B\x80
\boperator (\bH\0\x88
\bdisabled (\bH\x88
\fend_sessions\x07 (\b
\vquota_bytes\b (H\x88
file_quota_bytes	 (H\x88B\v
	_operatorB\v
	_disabledB
\f_quota_bytesB
_file_quota_bytes"\\
UpdateAccountResponse2
\x07account (\v2!.raftchat.admin.v1.ManagedAccount
\x07created (\b"1
CreateTokenRequest\f
user (	\r
label (	")
CreateTokenResponse
token (	B\x80"I
DeleteAccountRequest
\foperation_id (	\f
user (	\r
erase (\b"
DeleteAccountResponse"8
ReleaseNameRequest
\foperation_id (	\f
name (	"
ReleaseNameResponse"l
ListRoomsRequest
\x07pattern (	
	page_size (

page_token (	\f
user (	

legal_hold (\b"_
ListRoomsResponse 
rooms (\v2.raftchat.v1.Room
next_page_token (	
\x07deleted< (\b"s
ListMembersRequest
\x07room_id (	
	page_size (

page_token (	%
role (2.raftchat.v1.MemberRole"T
ListMembersResponse$
\x07members (\v2.raftchat.v1.Member
next_page_token (	"\xA9
SetRoleRequest
\foperation_id (	
\x07room_id (	\f
user (	%
role (2.raftchat.v1.MemberRole
\x07end_ban (\b*
\bexpected< (\v2.raftchat.v1.Expectation"
SetRoleResponse"\xD1
RestrictRequest
\foperation_id (	
\x07room_id (	\f
user (	*
kind (2.raftchat.v1.RestrictionKind+
\bduration (\v2.google.protobuf.Duration
reason (	\f
lift\x07 (\b

everywhere\b (\b"A
RestrictResponse-
\vrestriction (\v2.raftchat.v1.Restriction"_
ListRestrictionsRequest
\x07room_id (	
	page_size (

page_token (	\f
user (	"\x85
ListRestrictionsResponse.
\frestrictions (\v2.raftchat.v1.Restriction
next_page_token (	 
rooms (\v2.raftchat.v1.Room"\xC2
SetRecordKeepingRequest
\foperation_id (	
\x07room_id (	
\rkeep_versions (\bH\0\x88

legal_hold (\bH\x88*
\bexpected< (\v2.raftchat.v1.ExpectationB
_keep_versionsB\r
\v_legal_hold";
SetRecordKeepingResponse
room (\v2.raftchat.v1.Room"f
DeleteRoomRequest
\foperation_id (	
\x07room_id (	*
\bexpected< (\v2.raftchat.v1.Expectation"
DeleteRoomResponse"*

RoomSample\r
count (\r\r
names (	"\xDE
PreviewChangeRequest5
\bset_role (\v2!.raftchat.admin.v1.SetRoleRequestH\0H
set_record_keeping (\v2*.raftchat.admin.v1.SetRecordKeepingRequestH\0;
\vdelete_room (\v2$.raftchat.admin.v1.DeleteRoomRequestH\0B\b
change"{
PreviewChangeResponse*
\bexpected (\v2.raftchat.v1.Expectation
\rinvited_users (	
room (\v2.raftchat.v1.Room"\xA5
DeleteMessagesRequest
\foperation_id (	
\x07room_id (	\f
seqs (
erase_deleted_senders (\b\f
userF (	*
\x07max_ageG (\v2.google.protobuf.Duration")
DeleteMessagesResponse
\x07deletedF (\r"M
ListReportsRequest
	page_size (

page_token (	
\bresolved (\b"a
ListReportsResponse1
\x07reports (\v2 .raftchat.admin.v1.ManagedReport
next_page_token (	"\x7F
ResolveReportRequest
\foperation_id (	
	report_id (	

resolution (	*
\bexpected< (\v2.raftchat.v1.Expectation"
ResolveReportResponse"
GetSettingsRequest"\x86
GetSettingsResponse'
\bsettings (\v2.raftchat.v1.Settings0
\rbackup_window (\v2.google.protobuf.Duration
\fstores_files (\b"\x8C
UpdateSettingsRequest
\foperation_id (	.
\vedit_window (\v2.google.protobuf.Duration0
\rdelete_window (\v2.google.protobuf.Duration,
	retention (\v2.google.protobuf.Duration\x1B
guests_allowed (\bH\0\x88 
registration_closed (\bH\x88%
longer_retention_allowed\x07 (\bH\x88
\vquota_bytes\b (H\x88\x1B
max_file_bytes	 (H\x88
file_quota_bytes
 (H\x88#
guest_file_quota_bytes\v (H\x880
\rbackup_window\f (\v2.google.protobuf.Duration
confirm_backup_deletion\r (\bB
_guests_allowedB
_registration_closedB\x1B
_longer_retention_allowedB
\f_quota_bytesB
_max_file_bytesB
_file_quota_bytesB
_guest_file_quota_bytes"s
UpdateSettingsResponse'
\bsettings (\v2.raftchat.v1.Settings0
\rbackup_window (\v2.google.protobuf.Duration"
ListSinksRequest";
ListSinksResponse&
sinks (\v2.raftchat.admin.v1.Sink2\xB0
\fAdminServicef
\fListAccounts&.raftchat.admin.v1.ListAccountsRequest'.raftchat.admin.v1.ListAccountsResponse"\x88\xE1\xFD{
ListLargestAccounts-.raftchat.admin.v1.ListLargestAccountsRequest..raftchat.admin.v1.ListLargestAccountsResponse"\x88\xE1\xFDi
\rCreateAccount'.raftchat.admin.v1.CreateAccountRequest(.raftchat.admin.v1.CreateAccountResponse"\x88\xE1\xFDn
\rUpdateAccount'.raftchat.admin.v1.UpdateAccountRequest(.raftchat.admin.v1.UpdateAccountResponse"
\x88\xE1\xFD\x90\xE1\xFDc
\vCreateToken%.raftchat.admin.v1.CreateTokenRequest&.raftchat.admin.v1.CreateTokenResponse"\x88\xE1\xFDi
\rDeleteAccount'.raftchat.admin.v1.DeleteAccountRequest(.raftchat.admin.v1.DeleteAccountResponse"\x88\xE1\xFDc
\vReleaseName%.raftchat.admin.v1.ReleaseNameRequest&.raftchat.admin.v1.ReleaseNameResponse"\x88\xE1\xFD]
	ListRooms#.raftchat.admin.v1.ListRoomsRequest$.raftchat.admin.v1.ListRoomsResponse"\x88\xE1\xFDc
\vListMembers%.raftchat.admin.v1.ListMembersRequest&.raftchat.admin.v1.ListMembersResponse"\x88\xE1\xFD\\
\x07SetRole!.raftchat.admin.v1.SetRoleRequest".raftchat.admin.v1.SetRoleResponse"
\x88\xE1\xFD\x90\xE1\xFDZ
\bRestrict".raftchat.admin.v1.RestrictRequest#.raftchat.admin.v1.RestrictResponse"\x88\xE1\xFDr
ListRestrictions*.raftchat.admin.v1.ListRestrictionsRequest+.raftchat.admin.v1.ListRestrictionsResponse"\x88\xE1\xFDw
SetRecordKeeping*.raftchat.admin.v1.SetRecordKeepingRequest+.raftchat.admin.v1.SetRecordKeepingResponse"
\x88\xE1\xFD\x90\xE1\xFD\`

DeleteRoom$.raftchat.admin.v1.DeleteRoomRequest%.raftchat.admin.v1.DeleteRoomResponse"\x88\xE1\xFDi
\rPreviewChange'.raftchat.admin.v1.PreviewChangeRequest(.raftchat.admin.v1.PreviewChangeResponse"\x88\xE1\xFDl
DeleteMessages(.raftchat.admin.v1.DeleteMessagesRequest).raftchat.admin.v1.DeleteMessagesResponse"\x88\xE1\xFDc
\vListReports%.raftchat.admin.v1.ListReportsRequest&.raftchat.admin.v1.ListReportsResponse"\x88\xE1\xFDi
\rResolveReport'.raftchat.admin.v1.ResolveReportRequest(.raftchat.admin.v1.ResolveReportResponse"\x88\xE1\xFDc
\vGetSettings%.raftchat.admin.v1.GetSettingsRequest&.raftchat.admin.v1.GetSettingsResponse"\x88\xE1\xFDq
UpdateSettings(.raftchat.admin.v1.UpdateSettingsRequest).raftchat.admin.v1.UpdateSettingsResponse"
\x88\xE1\xFD\x90\xE1\xFD]
	ListSinks#.raftchat.admin.v1.ListSinksRequest$.raftchat.admin.v1.ListSinksResponse"\x88\xE1\xFDB&Z$example.com/chat/rpc/adminpb;adminpbbproto3`),[t,u,d,m,i,n,r,p]);var f=s(v,0);var M=e(btoa(`
raftchat/admin/v1/cluster.protoraftchat.admin.v1"\xF2
\rClusterStatus
\x07node_id (	

cluster_id (	
	leader_id (	
role (2.raftchat.v1.Role\r
ready (\b
detail (	\f
term\x07 (
committed_index\b (
\rapplied_index	 (
verified_index
 (\r
level\v (\r
\rpending_level (\r6
pending_level_time (\v2.google.protobuf.Timestamp
voters\f (
failures_tolerated\r (*
\x07servers (\v2.raftchat.admin.v1.Server,
\bfindings (\v2.raftchat.admin.v1.Finding/
backup (\v2.raftchat.admin.v1.BackupStatus"\xEF
\fBackupStatus)
window (\v2.google.protobuf.Duration&
age (\v2.google.protobuf.Duration/
\voldest_time (\v2.google.protobuf.Timestamp

base_bytes (
\vstate_bytes (2
read_back_time (\v2.google.protobuf.Timestamp"\xD6
Server

id (	
\x07address (	+
role (2.raftchat.admin.v1.ServerRole\r
alive (\b
\x07leaving (\b\v
lag (6
last_response_time\x07 (\v2.google.protobuf.Timestamp\f
zone\b (	
\x07stopped	 (\b"U
\x07Finding\f
code (	
\x07node_id (	
\bcritical (\b\f
text (	\v
fix (	"b
Step-
action (2.raftchat.admin.v1.StepAction
\x07node_id (	
failures_tolerated ("
GetStatusRequest"E
GetStatusResponse0
status (\v2 .raftchat.admin.v1.ClusterStatus"
DiagnoseRequest"D
DiagnoseResponse0
status (\v2 .raftchat.admin.v1.ClusterStatus";
RemoveServersRequest
\bnode_ids (	
	plan_only (\b"?
RemoveServersResponse&
steps (\v2.raftchat.admin.v1.Step"&
KeepServersRequest
\bnode_ids (	"
KeepServersResponse",
TransferLeadershipRequest
\x07node_id (	"
TransferLeadershipResponse""
RaiseLevelRequest\r
level (\r"
RaiseLevelResponse*r

ServerRole\x1B
SERVER_ROLE_UNSPECIFIED\0
SERVER_ROLE_VOTER
SERVER_ROLE_STANDBY
SERVER_ROLE_REPLICA*\xA5

StepAction\x1B
STEP_ACTION_UNSPECIFIED\0
STEP_ACTION_BECOME_VOTER
STEP_ACTION_BECOME_STANDBY
STEP_ACTION_BECOME_LEADER
STEP_ACTION_LEAVE_CLUSTER2\xF7
ClusterService]
	GetStatus#.raftchat.admin.v1.GetStatusRequest$.raftchat.admin.v1.GetStatusResponse"\x88\xE1\xFDZ
\bDiagnose".raftchat.admin.v1.DiagnoseRequest#.raftchat.admin.v1.DiagnoseResponse"\x88\xE1\xFDi
\rRemoveServers'.raftchat.admin.v1.RemoveServersRequest(.raftchat.admin.v1.RemoveServersResponse"\x88\xE1\xFDc
\vKeepServers%.raftchat.admin.v1.KeepServersRequest&.raftchat.admin.v1.KeepServersResponse"\x88\xE1\xFDx
TransferLeadership,.raftchat.admin.v1.TransferLeadershipRequest-.raftchat.admin.v1.TransferLeadershipResponse"\x88\xE1\xFD\`

RaiseLevel$.raftchat.admin.v1.RaiseLevelRequest%.raftchat.admin.v1.RaiseLevelResponse"\x88\xE1\xFDB&Z$example.com/chat/rpc/adminpb;adminpbbproto3`),[t,u,m,n]);var g=s(M,0);var _=e(btoa(`
raftchat/admin/v1/host.protoraftchat.admin.v1"\x97
EnsureUserRequest
\foperation_id (	\f
user (	
\fdisplay_name (	

avatar_uri (	
data (	H\0\x88
clear_avatar_uri (\bB\x07
_data"
EnsureUserResponse"\xCF
EnsureRoomRequest
\foperation_id (	\v
key (	
\fdisplay_name (	H\0\x88
data (	H\x88!
rules (\v2.raftchat.v1.Rules
\x07members (	
unread\x07 (
\rremove_others\b (\b
topic	 (	H\x88

avatar_uri
 (	H\x88
\barchived\v (\bH\x88
\rkeep_versions\f (\b.

rules_maskF (\v2.google.protobuf.FieldMask/
\fdelete_afterG (\v2.google.protobuf.Duration

must_existH (\bB
\r_display_nameB\x07
_dataB\b
_topicB\r
\v_avatar_uriB\v
	_archived"5
EnsureRoomResponse
room (\v2.raftchat.v1.Room"
FindRoomRequest\v
key (	"3
FindRoomResponse
room (\v2.raftchat.v1.Room"N
RemoveMembersRequest
\foperation_id (	
\x07room_id (	
\x07members (	"
RemoveMembersResponse"^
\vPostRequest
\foperation_id (	)
\x07message (\v2.raftchat.v1.SendRequest
sender (	"5
\fPostResponse%
\x07receipt (\v2.raftchat.v1.Receipt"\\
AppendPostRequest
\foperation_id (	1
append (\v2!.raftchat.v1.AppendMessageRequest"
AppendPostResponse"\\
UpdatePostRequest
\foperation_id (	1
update (\v2!.raftchat.v1.UpdateMessageRequest"
UpdatePostResponse"F
ReadMessagesRequest/
query (\v2 .raftchat.v1.ListMessagesRequest"G
ReadMessagesResponse/
page (\v2!.raftchat.v1.ListMessagesResponse"3
ReadVersionsRequest
\x07room_id (	\v
seq ("K
ReadVersionsResponse3
\bversions (\v2!.raftchat.admin.v1.MessageVersion"\xD4
MessageVersion\f
text (	
\bmentions (	
mentions_everyone (\b,
\vattachments (\v2.raftchat.v1.Attachment\f
data (	\f
type (	
\x07choices\x07 (	
\breply_to\b (/
\vcreate_time	 (\v2.google.protobuf.Timestamp0
\freplace_time
 (\v2.google.protobuf.Timestamp
editor\v (	
by_application\f (\b
\x07deleted\r (\b".
ReadFileRequest\v
uri (	
offset ("M
ReadFileResponse+

attachment (\v2.raftchat.v1.Attachment\f
data (\f"\xA3
ImportMessagesRequest
\x07room_id (	
\broom_key
 (	
	room_name (	
	source_id\f (	
public\r (\b
\fdirect_users (	
\fdisplay_name (	\r
topic (	
\x07members (	
\rother_members (	4
\bmessages\x07 (\v2".raftchat.admin.v1.ImportedMessageQ
\rdisplay_names\b (\v2:.raftchat.admin.v1.ImportMessagesRequest.DisplayNamesEntry
\rvalidate_only	 (\b
confirmed_users\v (	T
user_source_ids (\v2;.raftchat.admin.v1.ImportMessagesRequest.UserSourceIdsEntry7
\x07details (\v2&.raftchat.admin.v1.ImportedRoomDetails:
\vmemberships (\v2%.raftchat.admin.v1.ImportedMembership.
users (\v2.raftchat.admin.v1.ImportedUser/
\vexport_time (\v2.google.protobuf.Timestamp3
DisplayNamesEntry\v
key (	\r
value (	:84
UserSourceIdsEntry\v
key (	\r
value (	:8"\xAC
ImportedRoomDetails!
rules (\v2.raftchat.v1.Rules

avatar_uri (	
avatar_from_host (\b\f
data (	/
\vcreate_time (\v2.google.protobuf.Timestamp
hides_audience (\b
\barchived\x07 (\b
keeps_versions\b (\b

legal_hold	 (\b/
\fdelete_afterF (\v2.google.protobuf.Duration"\xB7
ImportedMembership\f
user (	%
role (2.raftchat.v1.MemberRole.
\rrestricted_by (2.raftchat.v1.MemberRole
\x07inviter (	
\vthread_root (	
\rfirst_visible (	6
first_visible_time\x07 (\v2.google.protobuf.Timestamp
\ffirst_unread\b (	@
notification_settings	 (\v2!.raftchat.v1.NotificationSettings
\barchived
 (\b
hidden\v (	&
muteF (\v2.raftchat.v1.Restriction%
banG (\v2.raftchat.v1.Restriction"\x80
\fImportedUser\f
name (	
	source_id (	
\x07deleted (\b&
kind (2.raftchat.v1.AccountKind
\bhost_bot (\b
\bdisabled (\b
\fdisplay_name\x07 (	
display_name_from_host\b (\b

avatar_uri	 (	
avatar_from_host
 (\b\f
data\v (	%
\x07privacy\f (\v2.raftchat.v1.Privacy/
\vcreate_time\r (\v2.google.protobuf.Timestamp.

login_time (\v2.google.protobuf.Timestamp
\x07blocked (	
\vstorage_key (\fB\x80&
muteF (\v2.raftchat.v1.Restriction%
banG (\v2.raftchat.v1.Restriction"\xA6
ImportedMessage

id (	
sender (	/
\vcreate_time (\v2.google.protobuf.Timestamp/
\vupdate_time (\v2.google.protobuf.Timestamp
\breply_to (	
\vthread_root (	6
	reactions\x07 (\v2#.raftchat.admin.v1.ImportedReaction\f
text\b (	
\bmentions	 (	,
\vattachments
 (\v2.raftchat.v1.Attachment\f
data\v (	\f
type\f (	
pinned\r (\b
system (\b
mentions_everyone (\b
silent (\b
\x07choices (	
	requester (	
shows_requester (\b
\x07deleted (\b3
\bversions (\v2!.raftchat.admin.v1.MessageVersion".
ImportedReaction\v
key (	\r
users (	"\x9F
ImportMessagesResponse
\x07room_id (	\r
added (
\bexisting (,
notes (\v2.raftchat.admin.v1.ImportNote
\vnew_indexes (
\bnew_room (\b"Z

ImportNote\r
index (/
kind (2!.raftchat.admin.v1.ImportNoteKind\f
text (	"z
ImportFileRequest
	upload_id (	
offset (\f
data (\f\f
name (	

size_bytes (

media_type (	"T
ImportFileResponse
	upload_id (	+

attachment (\v2.raftchat.v1.Attachment":
ExportRoomsRequest
\broom_ids (	

page_token (	"b
ExportRoomsResponse2
\x07records (\v2!.raftchat.admin.v1.ExportedRecord
next_page_token (	"\xC6
ExportedRecord8
room (\v2(.raftchat.admin.v1.ImportMessagesRequestH\05
\x07message (\v2".raftchat.admin.v1.ImportedMessageH\0;

membership (\v2%.raftchat.admin.v1.ImportedMembershipH\0B
kind"#
ExportUsersRequest\r
names (	"E
ExportUsersResponse.
users (\v2.raftchat.admin.v1.ImportedUser*\x8B
ImportNoteKind 
IMPORT_NOTE_KIND_UNSPECIFIED\0
IMPORT_NOTE_KIND_CLEANED
IMPORT_NOTE_KIND_EMPTY
IMPORT_NOTE_KIND_REJECTED2\xF7

\vHostService\`

EnsureUser$.raftchat.admin.v1.EnsureUserRequest%.raftchat.admin.v1.EnsureUserResponse"\x88\xE1\xFD\`

EnsureRoom$.raftchat.admin.v1.EnsureRoomRequest%.raftchat.admin.v1.EnsureRoomResponse"\x88\xE1\xFDZ
\bFindRoom".raftchat.admin.v1.FindRoomRequest#.raftchat.admin.v1.FindRoomResponse"\x88\xE1\xFDi
\rRemoveMembers'.raftchat.admin.v1.RemoveMembersRequest(.raftchat.admin.v1.RemoveMembersResponse"\x88\xE1\xFDN
Post.raftchat.admin.v1.PostRequest.raftchat.admin.v1.PostResponse"\x88\xE1\xFD\`

AppendPost$.raftchat.admin.v1.AppendPostRequest%.raftchat.admin.v1.AppendPostResponse"\x88\xE1\xFDe

UpdatePost$.raftchat.admin.v1.UpdatePostRequest%.raftchat.admin.v1.UpdatePostResponse"
\x88\xE1\xFD\x90\xE1\xFDf
\fReadMessages&.raftchat.admin.v1.ReadMessagesRequest'.raftchat.admin.v1.ReadMessagesResponse"\x88\xE1\xFDf
\fReadVersions&.raftchat.admin.v1.ReadVersionsRequest'.raftchat.admin.v1.ReadVersionsResponse"\x88\xE1\xFDZ
\bReadFile".raftchat.admin.v1.ReadFileRequest#.raftchat.admin.v1.ReadFileResponse"\x88\xE1\xFDl
ImportMessages(.raftchat.admin.v1.ImportMessagesRequest).raftchat.admin.v1.ImportMessagesResponse"\x88\xE1\xFD\`

ImportFile$.raftchat.admin.v1.ImportFileRequest%.raftchat.admin.v1.ImportFileResponse"\x88\xE1\xFDc
\vExportRooms%.raftchat.admin.v1.ExportRoomsRequest&.raftchat.admin.v1.ExportRoomsResponse"\x88\xE1\xFDc
\vExportUsers%.raftchat.admin.v1.ExportUsersRequest&.raftchat.admin.v1.ExportUsersResponse"\x88\xE1\xFDB&Z$example.com/chat/rpc/adminpb;adminpbbproto3`),[t,c,u,d,i,n,r,p]);var h=s(_,0);function Q(o){let{getStatus:l,diagnose:b}=a(g,o.transport);return{...a(f,o.transport),getStatus:l,diagnose:b}}var W=o=>a(h,o.transport);export{Q as createAdminClient,W as createHostClient};
