#include "api/model/migration.hpp"
#include "base/field_json.hpp"

namespace cluster {

ProjectGate gate_of(const MigrationRecord& record) {
  using enum MigrationState;
  switch (record.info.state) {
    case none:
    case copying:
    case aborted:
    case starting:
    case arrived: return ProjectGate::open;
    case draining: return ProjectGate::draining;
    case discarded: return record.is_purged ? ProjectGate::open : ProjectGate::fenced;
    case stopping:
    case released:
    case migrated:
    case receiving: break;
  }
  return ProjectGate::fenced;
}

ProjectGate gate_in_document(std::string_view value) {
  if (value.starts_with("open\n")) return ProjectGate::open;
  return value.starts_with("draining\n") ? ProjectGate::draining : ProjectGate::fenced;
}

std::string encode_migration(const MigrationRecord& record) {
  const ProjectGate gate = gate_of(record);
  const char* line = gate == ProjectGate::open       ? "open\n"
                     : gate == ProjectGate::draining ? "draining\n"
                                                     : "fenced\n";
  return line + fields::text_with_newer(record);
}

Result<MigrationRecord> decode_migration(std::string_view value) {
  auto record = fields::read_with_newer<MigrationRecord>(value.substr(value.find('\n') + 1),
                                                         "the migration's data");
  if (!record || record->newer.empty()) return record;
  return Error{Errc::unsupported,
               "a newer version manages the project's migration; start all masters with it"};
}

}  // namespace cluster
