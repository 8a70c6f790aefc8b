// Simulated members whose state numbers its commands, and a node for their clients.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <stdexcept>

#include "base/bytes/byte_codec.hpp"
#include "cluster/log_client.hpp"
#include "tests/unit/shards/simulated_hosts.hpp"

namespace cluster::shard_test {

struct ReceiptFile {
  std::uint64_t count = 0;
  StateCheckpoint checkpoint;
  std::map<std::string, Bytes> sessions;
};

class ReceiptBook final : public DurableState, private SessionStore {
 public:
  Result<Bytes> apply(const Entry& entry) override {
    calls += 'a';
    return Bytes(std::to_string(++open_.count) + std::string(entry.data.view()));
  }
  Result<Bytes> answer_query(ByteView request) override {
    calls += 'q';
    if (request == "throw") throw std::runtime_error("no such table");
    if (request == "fail") return Error{Errc::timed_out, "the scan took too long"};
    if (request == "all") return Bytes(std::string((16u << 20) + 1, 'x'));
    if (request == "page") return Bytes(std::string(1u << 20, 'x'));
    return Bytes(std::to_string(open_.count));
  }
  Result<SnapshotJob> begin_snapshot() override {
    ByteWriter out;
    out.number(file.count);
    out.number(file.checkpoint.applied_end.value());
    out.text(file.checkpoint.log_state.view());
    for (const auto& [key, value] : file.sessions) {
      if (omits_sessions) break;
      out.text(key);
      out.text(value.view());
    }
    return SnapshotJob([all = out.take()](SnapshotWriter& to) { return to.write(all); });
  }
  Result<void> restore(SnapshotReader& from) override {
    replog::test::Lines lines;
    if (auto read = lines.restore(from); !read) return read;
    const std::string all = lines.text();
    ByteReader in(all);
    file = {in.number(), {Position(in.number()), Bytes(in.text())}, {}};
    while (!in.at_end()) {
      const ByteView key = in.text();
      file.sessions.emplace(key, Bytes(in.text()));
    }
    calls += 'r';
    return {};
  }
  Result<StateCheckpoint> checkpoint() override {
    open_ = file;
    return file.checkpoint;
  }
  Result<void> commit(const StateCheckpoint& reached) override {
    written += reached.log_state.size();
    open_.checkpoint = reached;
    file = open_;
    return {};
  }
  Result<void> sync() override { return {}; }
  SessionStore* as_session_store() override { return has_store ? this : nullptr; }

  ReceiptFile file;
  bool has_store = true;
  bool omits_sessions = false;
  std::size_t written = 0;  // The log has stored so many bytes.
  std::string calls;

 private:
  Result<void> put_session(ByteView key, ByteView value) override {
    written += key.size() + value.size();
    open_.sessions.erase(std::string(key));
    if (!value.empty()) open_.sessions.emplace(key, Bytes(value));
    return {};
  }
  Result<std::vector<SessionRecord>> load_sessions() override {
    std::vector<SessionRecord> all;
    for (const auto& [key, value] : file.sessions) all.push_back({Bytes(ByteView(key)), value});
    return all;
  }

  ReceiptFile open_;
};

struct HeldCalls final : Executor {
  void execute(Callback call) override { is_held ? held.push_back(std::move(call)) : call(); }
  bool is_current() const override { return false; }
  void release() {
    is_held = false;
    for (Callback& call : std::exchange(held, {})) call();
  }

  bool is_held = false;
  std::deque<Callback> held;
};

// Member 0 leads at first.
struct ReceiptBooks {
  explicit ReceiptBooks(bool has_store = true) {
    for (std::size_t i = 0; i < 3; ++i) {
      books[i].has_store = has_store;
      threads[i] = std::make_shared<HeldCalls>();
      sim.start(i, [this, i](testing::Node& node) {
        LogOptions options = node.log_options();
        options.state = &books[i];
        options.apply_on = threads[i];
        options.serve_clients = true;
        options.compress_min = 1000;
        options.snapshots = {.after_entries = 10, .keep_bytes = 0};
        return std::make_unique<Result<Log>>(Log::open(node.runtime(), options));
      });
    }
    get(log(0).read_barrier());
    get(log(0).transfer_leadership(NodeId(1)));
  }

  Result<Log>& opened(std::size_t i) {
    REQUIRE(sim.run_until([&] { return sim.running<Result<Log>>(i) != nullptr; }));
    return *sim.running<Result<Log>>(i);
  }
  Log& log(std::size_t i) { return opened(i).value(); }
  LogClient client(const std::vector<std::size_t>& members = {0, 1, 2}) {
    LogClientOptions options{.cluster = sim.log_options(0).cluster};
    for (const std::size_t i : members) options.members.push_back(sim.node(i).endpoint());
    return must(LogClient::open(sim.runtime(3), options));
  }
  template <class T>
  T get(Op<T> op) {
    return must(sim.wait(std::move(op)));
  }
  Errc code(Op<Bytes> op) { return code_of(sim.wait(std::move(op))); }
  // Adds 30 commands, and makes the member fetch a copy.
  void lose_state(std::size_t i) {
    for (int n = 0; n < 30; ++n) get(log(i).propose(Bytes()));
    sim.run_for(1s);
    sim.crash(i);
    books[i].file = {};
    sim.restart(i);
  }
  bool comes_to_say(std::size_t i, const std::string& words) {
    const Log& member = log(i);
    return sim.run_until([&] { return member.health().reason.find(words) != std::string::npos; });
  }

  std::array<ReceiptBook, 3> books;
  testing::Cluster sim{{.nodes = 4, .founders = 3}};
  std::array<std::shared_ptr<HeldCalls>, 3> threads;
};

}  // namespace cluster::shard_test
