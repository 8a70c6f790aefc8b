// Grants and the audit trail, as the masters store them and `Client` returns them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Gives rights to a principal. There is one grant for each principal, role and job.
struct GrantRecord {
  std::string id{};  // "alice", or "alice role=web job=front-*".
  // "alice", "group:web-team", or "*" for everybody, also without a login.
  std::string principal{};
  // The rights apply to this role with its subroles, and to this job or framework. Both may end in
  // "*". Empty: to all.
  std::string role{};
  std::string job{};
  // Single rights such as "kill", or the sets "viewer", "developer", "operator" and "admin".
  std::vector<std::string> rights{};
  std::vector<std::string> users{};  // For "run-as": these users. Empty: any.
  WallTime set_at{};
  std::string set_by{};  // As `who` in the audit trail.
  CLUSTER_FIELDS(id, principal, role, job, rights, users, set_at, set_by)
  friend bool operator==(const GrantRecord&, const GrantRecord&) = default;
};

// An active workload whose tasks have privileges on their machines.
struct PrivilegedWorkload {
  std::string kind{};  // "job", "service", "schedule" or "framework".
  std::string name{};
  // The settings that need the right "host": "network.mode = host". With only "confined = false",
  // it asks for no privilege, and deploying it again in a shared cluster can confine it.
  std::vector<std::string> privileges{};
  CLUSTER_FIELDS(kind, name, privileges)
  friend bool operator==(const PrivilegedWorkload&, const PrivilegedWorkload&) = default;
};

struct HostPrivilegeReport {
  bool is_enforced = true;  // Always true. Only for 1.1.0: its `doctor` reads this.
  std::vector<PrivilegedWorkload> workloads{};
  // The grants with these ids allow running code, but lack "host".
  std::vector<std::string> grants{};
  CLUSTER_FIELDS(is_enforced, workloads, grants)
  friend bool operator==(const HostPrivilegeReport&, const HostPrivilegeReport&) = default;
};

// An active workload whose identity no longer works. Deploying it again repairs it.
struct LapsedWorkload {
  std::string kind{};  // "job", "service" or "schedule".
  std::string name{};
  std::string submitter{};
  bool is_revoked = false;  // False: the submitter has lost the right to run it.
  CLUSTER_FIELDS(kind, name, submitter, is_revoked)
  friend bool operator==(const LapsedWorkload&, const LapsedWorkload&) = default;
};

// A row of the audit trail.
struct AuditEntry {
  std::uint64_t position = 0;  // Log position of the entry.
  WallTime at{};
  std::string who{};      // "cluster:client:alice", or an address if clients show no certificate.
  std::string what{};     // "drain agent web-1"
  std::string from{};     // The address of whoever sent the request, if it is known.
  std::string refused{};  // Why it was refused; empty: it was done.
  // The position of the newest entry that was evicted between the previous one in the list and this
  // one. 0: none was.
  std::uint64_t last_evicted = 0;
  CLUSTER_FIELDS(position, at, who, what, from, refused, last_evicted)
  friend bool operator==(const AuditEntry&, const AuditEntry&) = default;
};

}  // namespace cluster
