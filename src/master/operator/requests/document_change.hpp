// Changes the document of a controller (ADR 0018) on an operator's behalf. Controllers change their
// documents too, so a change may have to be made again.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "master/effects.hpp"
#include "master/operator/request.hpp"
#include "master/operator/requests/guard.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::operators {

struct ChangedDocument {
  std::optional<Bytes> value;   // None: the document is removed.
  std::vector<JobSpec> jobs{};  // To submit together with it.
  wire::AdminBody response = wire::Done{};
  // Called once the document is stored. The response waits for these commands, which the state may
  // refuse.
  std::function<std::vector<ClusterCommand>()> consequences{};
  registry::ClusterSize growth{};  // It does not include the document itself.
};

// One change until it is applied or refused.
struct DocumentChange {
  // Gets the stored document, or null.
  using Make = std::function<Result<ChangedDocument>(const DocumentRecord*)>;

  const ClusterState& state;
  std::string document;
  std::string who;
  std::string from;
  std::string what;  // For the audit trail.
  Make make;
  Reply reply;
  std::shared_ptr<std::size_t> pending;  // Counts the changes that are being committed.
  std::shared_ptr<registry::ShareLedger> shares;
  bool is_dry_run = false;
  Guard guard{};
  int tries = 0;
};

// Responds once the change is applied, or at once if it changes nothing.
void try_change(const std::shared_ptr<DocumentChange>&, master::Timestamp, master::Effects&);

}  // namespace cluster::operators
