// Takes one cluster's side of a migration to its next state (docs/PROTOCOL.md#migrations). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "master/controllers/migration/requests/installation.hpp"

namespace cluster::operators {

// A transition is a sequence of commands. Each expects the revision of the migration's record, so a
// transition that another one has overtaken changes nothing more.
class MigrationTransition {
 public:
  // `secrets` may be null if the request has none.
  static Result<MigrationTransition> prepare(const ClusterState&, const MigrationFacts&,
                                             const wire::ChangeMigration&,
                                             const services::ChangeOrigin&, SecretBox* secrets);

  // Call it when the previous command is applied. None: the transition is complete.
  Result<std::optional<Audited>> next(const ClusterState&);

 private:
  StateEdits edits_;
  std::size_t next_ = 0;
  Audited envelope_;
  Bytes written_;  // The previous command has stored this as the record; empty: it has not.
};

std::string migration_audit_text(const wire::ChangeMigration&);

}  // namespace cluster::operators
