// Writes the cluster's state as a stream, and restores it.
//
// The stream begins with eight bytes of identification, followed by frames. A frame has the size
// and CRC-32C of its body (four bytes each, little-endian), then the body, which is an encoded part
// (state_part.hpp). The highest bit of the size marks a compressed body. The head is never
// compressed, so that every version can read which format the rest has. Frames are small, so that
// neither side needs much more memory than the state.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <type_traits>
#include <unordered_map>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/model/importance.hpp"
#include "base/bytes/compression.hpp"
#include "base/bytes/crc32c.hpp"
#include "master/state/apply.hpp"
#include "master/state/copy.hpp"
#include "master/state/digest.hpp"
#include "master/state/state_part.hpp"
#include "registry/common/prefetcher.hpp"

namespace cluster {

using registry::RowsPart;
using registry::StateEnd;
using registry::StateHead;
using registry::StatePart;

namespace {

constexpr ByteView magic = "clstate1";
constexpr std::uint32_t compressed_bit = 1u << 31;
constexpr std::size_t rows_at_once = 256;
// The number of rows in a frame.
template <class Row>
constexpr std::size_t frame_rows = rows_at_once;
template <>
constexpr std::size_t frame_rows<SecretRecord> = 32;  // A secret can have 64 KiB.
template <>
constexpr std::size_t frame_rows<ReceiptRecord> = 16;  // A receipt can hold a document.
template <>
constexpr std::size_t frame_rows<JobRecord> = 1;  // A job may have many tasks.
template <>
constexpr std::size_t frame_rows<DocumentRecord> = 1;  // A document can have some MiB.
constexpr std::size_t frame_size_max = 512u << 20;     // Large, because a job may have many tasks.
constexpr std::size_t read_size = 256u << 10;
constexpr int parts_alone = 16;  // Longer snapshots are read with two threads.

Error damaged(const std::string& what) {
  return {Errc::corrupt, "a snapshot of the cluster's state " + what};
}

std::string number_bytes(std::uint32_t value) {
  std::string bytes;
  for (int i = 0; i < 4; ++i) bytes += static_cast<char>(value >> (8 * i));
  return bytes;
}

std::uint32_t number_at(ByteView bytes, std::size_t at) {
  std::uint32_t value = 0;
  for (std::size_t i = 0; i < 4; ++i) {
    value |= std::uint32_t{static_cast<unsigned char>(bytes[at + i])} << (8 * i);
  }
  return value;
}

class Frames {
 public:
  explicit Frames(SnapshotWriter& out) : out_(out) {}

  void begin_compression() { compressor_.emplace(); }

  Result<void> put(const Bytes& whole) {
    const ByteView smaller = compressor_ ? compressor_->compress(whole.view()) : ByteView();
    const ByteView body = smaller.empty() ? whole.view() : smaller;
    const std::uint32_t mark = smaller.empty() ? 0 : compressed_bit;
    const std::uint32_t size = static_cast<std::uint32_t>(body.size()) | mark;
    auto written = out_.write(number_bytes(size) + number_bytes(crc32c(body)));
    return written ? out_.write(body) : written;
  }
  // Writes all rows of a table. `some` is its place in `part`, which is otherwise empty.
  template <class Rows, class Row>
  Result<void> put_rows(const Rows& rows, std::vector<const Row*>& some, const RowsPart& part) {
    Result<void> written;
    const auto flush = [&] {
      if (written && !some.empty()) written = put(registry::encode(part, &room_));
      some.clear();
    };
    for_each_row(rows, [&](const Row& row) {
      some.push_back(&row);
      if (some.size() >= frame_rows<Row>) flush();
    });
    flush();
    return written;
  }

 private:
  SnapshotWriter& out_;
  std::optional<Compressor> compressor_;
  std::vector<std::uint64_t> room_;
};

bool is_last(const Result<StatePart>& part) { return !part || part->is_end; }

class FrameReader {
 public:
  explicit FrameReader(SnapshotReader& in) : in_(in) {}

  Result<void> begin() {
    auto start = read_exactly(magic.size());
    if (!start) return std::move(start).error();
    if (*start != magic) return damaged("begins with something else");
    return {};
  }
  Result<StatePart> next() {
    auto head = read_exactly(8);
    if (!head) return std::move(head).error();
    const std::size_t size = number_at(*head, 0) & ~compressed_bit;
    const bool is_compressed = (number_at(*head, 0) & compressed_bit) != 0;
    const std::uint32_t sum = number_at(*head, 4);
    if (size > frame_size_max) return damaged("has a frame of " + std::to_string(size) + " bytes");
    auto body = read_exactly(size);
    if (!body) return std::move(body).error();
    if (crc32c(*body) != sum) return damaged("has a frame with a wrong checksum");
    if (!is_compressed) return registry::decode_state_part(*body, &known_);
    auto whole = decompressor_.decompress(*body, frame_size_max);
    if (!whole) return damaged("has a frame of " + whole.error().context);
    return registry::decode_state_part(*whole, &known_);
  }
  Result<void> end() {
    auto more = in_.read(1);
    if (!more) return std::move(more).error();
    if (at_ == buffer_.size() && more->empty()) return {};
    return damaged("goes on after its end");
  }

 private:
  // The result is valid until the next call.
  Result<ByteView> read_exactly(std::size_t size) {
    while (buffer_.size() - at_ < size) {
      buffer_.erase(0, std::exchange(at_, 0));
      auto more = in_.read(read_size);
      if (!more) return std::move(more).error();
      if (more->empty()) return damaged("ends in the middle");
      buffer_ += more->view();
    }
    ByteView taken = ByteView(buffer_).substr(at_, size);
    at_ += size;
    return taken;
  }

  SnapshotReader& in_;
  Decompressor decompressor_;
  wire::KnownValues known_;
  std::string buffer_;
  std::size_t at_ = 0;
};

}  // namespace

// The data of a snapshot, shared with the state, which may change meanwhile.
struct RegistrySnapshot {
  StateHead head;
  ClusterView tables;

  static RegistrySnapshot of(ClusterState& state) {
    return {.head = {.applied = state.applied_,
                     .cluster = state.cluster_,
                     .frameworks_made = state.frameworks_made_,
                     .digest_version = registry::digest_version,
                     .digest = state.digest_,
                     .format = state.format_,
                     .format_by = state.format_by_},
            .tables = state.view()};
  }

  Result<void> write(SnapshotWriter& out) const {
    Frames frames(out);
    auto written = out.write(magic);
    if (written) written = frames.put(registry::encode(head));
    frames.begin_compression();
    RowsPart part;
    for_each_table(
        [&](const TableInfo&, const auto& rows, auto& some) {
          if (written) written = frames.put_rows(rows, some, part);
        },
        tables, part);
    return written ? frames.put(registry::encode(StateEnd{})) : written;
  }

  // Accepts parts in any number and records the first problem. Examines each row once, while it is
  // in the processor's cache.
  struct Loader {
    // An open task of a job, and its agent's tasks.
    struct Launched {
      const TaskRecord* task;
      TasksOfAgent* of_agent;
    };

    ClusterState& state;
    std::string problem = {};
    // The framework of the last task; the next task probably has the same.
    const FrameworkRecord* framework = nullptr;
    const TaskRecord* last = nullptr;  // The last task.
    // Open tasks whose job has not been compared yet.
    std::map<JobId, std::vector<Launched>> launched = {};
    // Keyed by the address of the agent's name.
    std::unordered_map<const std::string*, std::pair<AgentId, TasksOfAgent*>> agents = {};
    std::vector<TasksOfAgent*> agents_of_rows = {};

    // Takes the rows of a part. Each `take` adds rows to one table.
    void take(StatePart& part) {
      if (part.head) problem = "has two heads";
      for_each_table(
          [this](const TableInfo&, auto& rows, auto& table) {
            if (problem.empty() && !rows.empty()) take(rows, table);
          },
          part, state.tables_);
    }
    template <class Row>
    void take(std::vector<Row>& rows, RowTable<Row>& table) {
      for (Row& row : rows) {
        index(row);
        if (table.contains(KeyOfRecord{}(row))) {
          problem = "has a row twice";
          return;
        }
        table.insert(std::move(row));
      }
    }
    template <class Row>
    void take(std::vector<Row>& rows, RowHistory<Row>& history) {
      for (Row& row : rows) {
        index(row);
        history.push_back(std::move(row));
      }
    }
    // Adds what is derived from a row, and checks it.
    void index(const auto&) {}
    void index(const DocumentRecord& row) { state.ended_jobs_.on_document(row.name, true); }
    void index(const AuditRecord& row) { state.audit_refusals_ += row.refused.empty() ? 0U : 1U; }
    void index(const ReceiptRecord& row) { state.receipt_index_.insert(row); }
    void index(const AgentRecord& row) { RegistryApply::index(state, row); }
    void index(const FrameworkRecord& row) {
      framework = nullptr;
      if (row.state != FrameworkRecord::State::removed) return;
      state.removed_frameworks_.emplace(row.since, row.id);
    }
    void index(const GrantRecord& row) {
      if (row.id != grant_id(row)) problem = "has a grant with another one's id";
    }
    // The tables that tasks refer to come before the tasks, except the table of jobs.
    void take(std::vector<TaskRecord>& rows, ClusterState::Tasks&) {
      find_agents(rows);
      auto its = agents_of_rows.begin();
      for (TaskRecord& row : rows) {
        if (!framework || framework->id != row.key.framework) {
          framework = state.find(row.key.framework);
        }
        if (!framework) {
          problem = "has a task of an unknown framework";
        } else if (last && !(last->key < row.key)) {
          problem = "has a task twice, or out of order";
        }
        if (!problem.empty()) return;
        row.key.framework = framework->id;
        TasksOfAgent& of_agent = **its++;
        of_agent.keys.push_back(row.key);
        last = &RegistryApply::file(state, std::move(row), of_agent, {});
        if (last->job && !is_terminal(last->status.state)) {
          launched[last->job->job].push_back({last, &of_agent});
        }
      }
    }
    // Consecutive tasks belong to different agents, whose data is not in the cache. Looking up many
    // rows together lets the processor overlap the waiting.
    void find_agents(const std::vector<TaskRecord>& rows) {
      agents_of_rows.clear();
      for (const TaskRecord& row : rows) {
        auto& [known, its] = agents[&row.agent.value()];
        if (!its) {
          known = row.agent;  // Keeps the name alive, so that its address is not reused.
          its = &state.tasks_of_agents_.at(row.agent);
        }
        __builtin_prefetch(its);
        agents_of_rows.push_back(its);
      }
      for (const TasksOfAgent* its : agents_of_rows) {
        __builtin_prefetch(its->keys.data() + its->keys.size(), 1);
        if (its->held.empty()) continue;
        __builtin_prefetch(&its->held.front(), 1);
        __builtin_prefetch(&its->held.front().account, 1);
      }
    }
    void take(std::vector<JobRecord>& rows, ClusterState::Jobs& jobs) {
      for (JobRecord& row : rows) {
        if (row.tasks.size() != row.spec.stages.size()) problem = "has a job with other stages";
        if (row.tasks.empty()) problem = "has a job without a stage";
        if (!row.stages.empty() && row.stages.size() != row.tasks.size()) {
          problem = "has a job with other stages";
        }
        for (std::size_t i = 0; i < row.stages.size() && problem.empty(); ++i) {
          const StageRecord& stage = row.stages[i];
          if (stage.abort == StageRecord::Abort::none || stage.abort_rank < row.tasks[i].size())
            continue;
          problem = "has a gang that an unknown member has aborted";
        }
        if (auto its = launched.extract(row.spec.id)) compare(row, its.mapped());
        if (jobs.contains(row.spec.id)) problem = "has a row twice";
        if (!problem.empty()) return;
        if (is_terminal(row.state)) {
          state.ended_jobs_.insert(row);
        } else {
          RegistryApply::index(state, row);
        }
        jobs.insert(std::move(row));
      }
    }
    void compare(JobRecord& job, const std::vector<Launched>& tasks) {
      if (is_terminal(job.state)) problem = "has an open task of a job that has ended";
      for (const auto& [task, of_agent] : tasks) {
        const JobRef& ref = *task->job;
        if (ref.stage >= job.tasks.size() || ref.index >= job.tasks[ref.stage].size()) {
          problem = "has a task of an unknown instance of a job";
          return;
        }
        const JobTask& instance = job.tasks[ref.stage][ref.index];
        if (instance.state != JobTask::State::launched || instance.task != task->key.task) {
          problem = "has a task that its job knows nothing of";
        }
        // The same value, which now shares its text.
        job.tasks[ref.stage].change(ref.index,
                                    [id = task->key.task](JobTask& one) { one.task = id; });
      }
      if (problem.empty()) charge(job.spec, tasks);
    }
    // The tasks were taken before their job, which says on whose account they run.
    void charge(const JobSpec& job, const std::vector<Launched>& tasks) {
      std::vector<Account> accounts;
      for (std::size_t i = 0; i < job.stages.size(); ++i) accounts.push_back(account_of(job, i));
      if (std::ranges::count(accounts, Account()) == std::ssize(accounts)) return;
      for (const auto& [task, of_agent] : tasks) {
        const Account& account = accounts[task->job->stage];
        if (account == Account()) continue;
        state.tasks_of_agents_.release(*of_agent, task->key.framework, task->resources, {});
        state.tasks_of_agents_.hold(*of_agent, task->key.framework, task->resources, account);
      }
    }
    // Checks conditions between rows of different parts, on which every command relies.
    void finish() {
      RegistryApply::index_history(state);
      const auto is_known = [&](const AgentId& agent) { return state.find(agent) != nullptr; };
      if (!state.tasks_of_agents_.all_agents(is_known)) problem = "has a task of an unknown agent";
      if (!launched.empty()) problem = "has a task of an unknown instance of a job";
      const bool has_admin = std::ranges::any_of(
          state.tables_.grants, [](const auto& item) { return is_for_permissions(item.second); });
      if (!state.tables_.grants.empty() && !has_admin)
        problem = "has permissions that nobody can change";
      if (problem.empty()) problem = problem_of_agents(state);
      registry::add(state.digest_, registry::frameworks_made_row_of(state.frameworks_made_));
    }
  };

  // One thread decodes the rows, and the other inserts them and computes the digest, which balances
  // the work.
  static Result<void> load(FrameReader& frames, ClusterState& state) {
    Loader loader{state};
    std::optional<registry::Prefetcher<Result<StatePart>>> ahead;
    for (int parts = 0;; ++parts) {
      if (parts == parts_alone) ahead.emplace([&frames] { return frames.next(); }, is_last);
      Result<StatePart> next = ahead ? ahead->next() : frames.next();
      if (!next) return std::move(next).error();
      for_each_table(
          [&](const TableInfo&, const auto& rows, const auto& table) {
            for (const auto& row : rows) {
              registry::add(state.digest_, registry::row_in(table, row));
            }
          },
          *next, state.tables_);
      loader.take(*next);
      if (is_last(next)) loader.finish();
      if (!loader.problem.empty()) return damaged(loader.problem);
      if (is_last(next)) return {};
    }
  }

  static std::string problem_of_agents(ClusterState& state) {
    for (const auto& [id, agent] : state.tables_.agents) {
      if (std::string problem = registry::problem_of_holdings(agent); !problem.empty()) {
        return "has an agent of which " + problem;
      }
      if (agent.service != AgentRecord::Service::draining) continue;
      const TasksOfAgent* its = state.tasks_of(id);
      if (!its || its->held.empty()) return "has an agent that drains and runs nothing";
      for (const HeldResources& held : its->held) state.draining_[id] += held.tasks;
    }
    std::set<std::pair<AgentId, VolumeId>> volumes;
    for (const auto& [id, operation] : state.tables_.operations) {
      if (operation.state != OperationRecord::State::pending) continue;
      const AgentRecord* agent = state.find(operation.agent);
      const bool is_sound = agent != nullptr &&
                            registry::find_volume(*agent, operation.volume.id) != nullptr &&
                            volumes.emplace(operation.agent, operation.volume.id).second;
      if (!is_sound) return "has a pending operation on nothing, or two on the same";
    }
    return {};
  }

  static Result<ClusterState> read(SnapshotReader& in, RegistryLimits limits) {
    FrameReader frames(in);
    if (auto begun = frames.begin(); !begun) return std::move(begun).error();
    auto first = frames.next();
    if (!first) return std::move(first).error();
    const auto& head = first->head;
    if (!head) return damaged("does not begin with its head");
    ClusterState state(limits);
    state.applied_ = head->applied;
    state.cluster_ = head->cluster;
    state.frameworks_made_ = head->frameworks_made;
    state.format_ = head->format;
    state.format_by_ = head->format_by;
    if (auto loaded = load(frames, state); !loaded) return std::move(loaded).error();
    if (auto ended = frames.end(); !ended) return std::move(ended).error();
    const bool is_comparable = head->digest_version == registry::digest_version;
    if (is_comparable && head->digest != state.digest_) return damaged("has another digest");
    return state;
  }

  static ClusterState copy(const ClusterView& view) {
    ClusterState state;
    state.applied_ = view.applied;
    state.cluster_ = view.cluster;
    state.format_ = view.format;
    Loader loader{state};
    StatePart part;
    for_each_table(
        [&]<class Row>(const TableInfo&, const auto& rows, auto& table, std::vector<Row>& some) {
          if constexpr (std::is_same_v<decltype(table), RowTable<Row>&> &&
                        !std::is_same_v<Row, ReceiptRecord> &&
                        !std::is_same_v<Row, EventRecord>) {  // No history.
            for_each_row(rows, [&](const Row& row) {
              some.push_back(row);
              if (some.size() < rows_at_once) return;
              loader.take(some, table);
              some.clear();
            });
            loader.take(some, table);
          }
        },
        view, state.tables_, part);
    loader.finish();
    CLUSTER_CHECK(loader.problem.empty(), "a state's own rows fit together", loader.problem);
    return state;
  }
};

ClusterState registry::copy_of(const ClusterView& view) { return RegistrySnapshot::copy(view); }

SnapshotJob ClusterState::begin_snapshot() {
  auto view = std::make_shared<const RegistrySnapshot>(RegistrySnapshot::of(*this));
  return [view = std::move(view)](SnapshotWriter& out) { return view->write(out); };
}

std::string ClusterState::problem_of_indexes() const {
  std::string problem;
  for_each_table(
      [&](const TableInfo&, const auto& rows) {
        if constexpr (requires { rows.inconsistent_index(); }) {
          if (const std::string_view name = rows.inconsistent_index(); !name.empty())
            problem = "the index \"" + std::string(name) + "\" differs from its table";
        }
      },
      tables_);
  return problem;
}

ClusterView ClusterState::view() {
  ClusterView view;
  view.applied = applied_;
  view.cluster = cluster_;
  view.format = format_;
  for_each_table([](const TableInfo&, auto& rows, auto& copy) { copy = rows.view(); }, tables_,
                 view);
  return view;
}

Result<ClusterState> ClusterState::restore(SnapshotReader& in, RegistryLimits limits) {
  return RegistrySnapshot::read(in, limits);
}

}  // namespace cluster
