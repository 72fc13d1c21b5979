//! The methods of etcd's v3 API that Quorate calls.

use std::marker::PhantomData;

use super::pb;
use crate::units::Bytes;

/// gRPC's usual limit.
const MAX_RESPONSE: Bytes = Bytes::mebi(4);

/// A method without its types, so that all methods share the code that makes a call.
#[derive(Clone, Copy)]
pub struct Route {
    pub service: &'static str,
    pub method: &'static str,
    pub max_response: Bytes,
}

pub struct Method<Request, Response> {
    pub route: Route,
    types: PhantomData<fn(Request) -> Response>,
}

impl<Request, Response> Method<Request, Response> {
    const fn new(service: &'static str, method: &'static str) -> Self {
        Self { route: Route { service, method, max_response: MAX_RESPONSE }, types: PhantomData }
    }

    pub fn with_max_response(mut self, size: Bytes) -> Self {
        self.route.max_response = size;
        self
    }
}

pub const RANGE: Method<pb::RangeRequest, pb::RangeResponse> = Method::new("KV", "Range");
pub const PUT: Method<pb::PutRequest, pb::PutResponse> = Method::new("KV", "Put");
pub const DELETE_RANGE: Method<pb::DeleteRangeRequest, pb::PutResponse> = Method::new("KV", "DeleteRange");
pub const TXN: Method<pb::TxnRequest, pb::TxnResponse> = Method::new("KV", "Txn");
pub const COMPACT: Method<pb::CompactionRequest, ()> = Method::new("KV", "Compact");

pub const WATCH: Method<pb::WatchRequest, pb::WatchResponse> = Method::new("Watch", "Watch");

pub const LEASE_LEASES: Method<(), pb::LeaseLeasesResponse> = Method::new("Lease", "LeaseLeases");
pub const LEASE_TIME_TO_LIVE: Method<pb::LeaseTimeToLiveRequest, pb::LeaseTimeToLiveResponse> =
    Method::new("Lease", "LeaseTimeToLive");

pub const MEMBER_LIST: Method<pb::MemberListRequest, pb::MemberListResponse> = Method::new("Cluster", "MemberList");
pub const MEMBER_ADD: Method<pb::MemberAddRequest, ()> = Method::new("Cluster", "MemberAdd");
pub const MEMBER_REMOVE: Method<pb::MemberIdRequest, ()> = Method::new("Cluster", "MemberRemove");
pub const MEMBER_UPDATE: Method<pb::MemberUpdateRequest, ()> = Method::new("Cluster", "MemberUpdate");
/// Since 3.4.
pub const MEMBER_PROMOTE: Method<pb::MemberIdRequest, ()> = Method::new("Cluster", "MemberPromote");

pub const DEFRAGMENT: Method<(), ()> = Method::new("Maintenance", "Defragment");
pub const ALARM: Method<pb::AlarmRequest, pb::AlarmResponse> = Method::new("Maintenance", "Alarm");
pub const STATUS: Method<(), pb::StatusResponse> = Method::new("Maintenance", "Status");
/// Since 3.3.
pub const HASH_KV: Method<pb::HashKvRequest, pb::HashKvResponse> = Method::new("Maintenance", "HashKV");
pub const SNAPSHOT: Method<(), pb::SnapshotResponse> = Method::new("Maintenance", "Snapshot");
/// Since 3.3.
pub const MOVE_LEADER: Method<pb::MoveLeaderRequest, ()> = Method::new("Maintenance", "MoveLeader");
/// Since 3.5.
pub const DOWNGRADE: Method<pb::DowngradeRequest, ()> = Method::new("Maintenance", "Downgrade");

pub const AUTHENTICATE: Method<pb::AuthenticateRequest, pb::AuthenticateResponse> = Method::new("Auth", "Authenticate");
pub const USER_LIST: Method<(), pb::AuthNames> = Method::new("Auth", "UserList");
pub const USER_GET: Method<pb::AuthNameRequest, pb::AuthNames> = Method::new("Auth", "UserGet");
pub const USER_ADD: Method<pb::AuthUserAddRequest, ()> = Method::new("Auth", "UserAdd");
pub const USER_DELETE: Method<pb::AuthNameRequest, ()> = Method::new("Auth", "UserDelete");
pub const USER_CHANGE_PASSWORD: Method<pb::AuthenticateRequest, ()> = Method::new("Auth", "UserChangePassword");
pub const USER_GRANT_ROLE: Method<pb::AuthUserRoleRequest, ()> = Method::new("Auth", "UserGrantRole");
pub const USER_REVOKE_ROLE: Method<pb::AuthUserRoleRequest, ()> = Method::new("Auth", "UserRevokeRole");
pub const ROLE_LIST: Method<(), pb::AuthNames> = Method::new("Auth", "RoleList");
pub const ROLE_GET: Method<pb::AuthNameRequest, pb::AuthRoleGetResponse> = Method::new("Auth", "RoleGet");
pub const ROLE_ADD: Method<pb::AuthNameRequest, ()> = Method::new("Auth", "RoleAdd");
pub const ROLE_DELETE: Method<pb::AuthNameRequest, ()> = Method::new("Auth", "RoleDelete");
pub const ROLE_GRANT_PERMISSION: Method<pb::AuthRoleGrantPermissionRequest, ()> =
    Method::new("Auth", "RoleGrantPermission");
pub const ROLE_REVOKE_PERMISSION: Method<pb::AuthRoleRevokePermissionRequest, ()> =
    Method::new("Auth", "RoleRevokePermission");
pub const AUTH_ENABLE: Method<(), ()> = Method::new("Auth", "AuthEnable");
pub const AUTH_DISABLE: Method<(), ()> = Method::new("Auth", "AuthDisable");
