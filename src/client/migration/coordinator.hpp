// Leads two clusters through a migration or its abort (docs/PROTOCOL.md#migrations).
//
// Each round reads the target's record, then the source's, and makes one transition that expects
// the revision it has read. So a coordinator may die at any moment, and several may run at once.
// It does no IO but through its links, which tests simulate.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/admin/moves/move.hpp"
#include "api/wire/migration_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "client/steps/step_runner.hpp"
#include "client/volumes/volume_backups/volume_sync.hpp"

namespace cluster::calls {

// One of the two clusters. All methods block.
class MigrationSite {
 public:
  virtual ~MigrationSite() = default;

  // `is_urgent` gives up after a few seconds. A `wire::Failure` is returned as its error.
  virtual Result<wire::AdminBody> ask(wire::AdminBody, bool is_urgent) = 0;
  virtual Result<wire::AdminBody> ask_agent(const std::string& agent, wire::AdminBody) = 0;
  // Returns the plan's lines about the volumes of this cluster, which is the source.
  virtual std::vector<MigrationEvent> describe_volumes(const std::vector<MigratedVolume>&) = 0;
  // These three copy to the other cluster. `send_volumes` makes one pass.
  virtual Result<void> send_uploads(const wire::ProjectContents&) = 0;
  virtual Result<void> send_built_images(const wire::ProjectContents&) = 0;
  virtual Result<backups::SyncTotals> send_volumes(const MigrationRecord& target, bool is_last) = 0;
  virtual Result<std::string> find_unready_service() = 0;  // Empty: all are ready.
  // See `run_in_parallel`. The work may call `ask_agent`.
  virtual Result<void> in_parallel(std::size_t count,
                                   const std::function<Result<void>(std::size_t)>& work) = 0;
};

class MigrationHost : public StepHost {
 public:
  virtual std::string new_id() = 0;
  virtual void report(MigrationEvent) = 0;
};

struct MigrationOrder {
  std::string project{};
  MigrationOptions options{};
  bool is_abort = false;
  bool has_target = true;    // False: an abort treats the target as unreachable.
  bool is_takeover = false;  // The target starts the project, and the source is never asked.
};

class MigrationCoordinator {
 public:
  // The references must outlive this object.
  MigrationCoordinator(MigrationHost&, MigrationSite& source, MigrationSite& target,
                       MigrationOrder);
  MigrationCoordinator(const MigrationCoordinator&) = delete;

  Result<void> run();
  Result<bool> run_round();  // True: the order is carried out.

 private:
  struct Side {
    MigrationSite* site = nullptr;
    std::string cluster{};
    MigrationRecord record{};
    std::uint64_t revision = 0;
    MigrationState state() const { return record.info.state; }
  };

  // coordinator.cpp
  OperationStep rounds();
  Result<bool> advance();
  Result<bool> begin();
  Result<bool> take_over();
  std::string advice() const;
  Result<bool> install(const wire::ProjectReport&);  // False: the target waits for machines.
  Result<void> store_contents(const wire::ProjectReport&, std::vector<MigratedVolume> placed);
  Result<void> pull_images(const std::vector<wire::PlannedImage>&);

  // coordinator_move.cpp
  class ProjectMove;
  Result<bool> continue_move();

  // coordinator_abort.cpp
  Result<bool> abort();
  Result<bool> abort_by_force();
  Result<bool> revoke_release();
  Result<bool> clean_up();
  Result<bool> turn_back();

  // coordinator_plan.cpp
  Result<void> check_permissions(const wire::ProjectContents&);
  Result<void> show_plan(const wire::ProjectContents&, const wire::ProjectReport& planned);
  Result<void> send_certificates(const wire::ProjectContents&, bool is_plan);

  // coordinator_requests.cpp
  Result<void> read(Side&, bool is_urgent = false);
  Result<void> check_peer() const;
  Result<wire::ProjectReport> describe(Side&, bool with_secrets = false);
  Result<wire::ProjectReport> plan(const wire::ProjectContents&);
  Result<void> accept(const wire::ProjectReport&);
  Result<bool> enter(Side&, MigrationState, wire::ChangeMigration details = {});
  Result<void> change_volume(Side&, const std::string& agent, const wire::ChangeVolume&);
  // Sends the requests together, and returns a result for each.
  std::vector<Result<void>> change_volumes(Side&, const std::vector<admin::MoveRequest>&);
  // Marks the side's `old_copies` as stale, or undoes that. Returns one of the failures.
  Result<void> mark_old_copies(Side&, bool is_stale);
  Result<std::uint64_t> pass(bool is_last);  // Returns the number of changed bytes.
  // A discarded target loses its records instead.
  Result<void> copy_records(const wire::ProjectContents&);
  Result<bool> wait(const std::string& what, Duration patience = Duration::max());
  bool reaches(MigrationStep, const std::string& text);  // False: the order ends before it.
  void say(const std::string& text, bool is_warning = false);
  bool is_paired() const { return source_.record.info.id == target_.record.info.id; }
  bool has_target_started() const;
  // The names stay those of the user's command when an abort migrates back.
  std::string name_of(const Side& side) const {
    return (&side == &source_) != is_return_ ? "the source" : "the target";
  }

  MigrationHost& host_;
  Side source_;
  Side target_;
  MigrationOrder order_;
  std::string id_;  // The migration that this object works on; empty: it has not seen one yet.
  bool is_return_ = false;
  bool is_permitted_ = false;
  bool has_sent_certificates_ = false;
  MigrationState source_state_ = MigrationState::none;  // It outlasts a failure to read it.
  std::set<std::string> pulled_;
  MigrationStep step_ = MigrationStep::plan;
  std::set<std::string> said_;
  StepRunner steps_{host_, [this](const std::string& text) { say(text); }};
};

std::string mebibytes_text(std::uint64_t bytes);

}  // namespace cluster::calls
