// Simulated machines that look for each other: their cores and notes, a network with losses and
// delays, and logs that form once all members of a settled plan have opened them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "cluster/members.hpp"
#include "replog/forming/core.hpp"
#include "sim/world.hpp"

namespace cluster::forming::test {

class Founders {
 public:
  Founders(std::uint64_t seed, std::size_t machines, std::size_t expected)
      : world(seed), expected_(expected) {
    for (std::size_t i = 0; i < machines; ++i) {
      machines_.push_back(std::make_unique<Machine>());
      machines_.back()->endpoint = {"10.0.0." + std::to_string(i + 1), 7400};
    }
  }

  sim::World world;
  std::uint64_t loss_permille = 0;
  Duration delay_max = std::chrono::milliseconds(5);

  std::size_t size() const { return machines_.size(); }
  bool is_up(std::size_t i) const { return machines_[i]->is_up; }
  const Note& disk(std::size_t i) const { return machines_[i]->disk; }

  void start(std::size_t i) {
    Machine& one = *machines_[i];
    one.is_up = true;
    one.life += 1;
    if (one.disk.is_done()) return open_log(i);
    CoreOptions options{.endpoint = one.endpoint,
                        .founders = expected_,
                        .life = world.random().next() | 1,
                        .seed = world.random().next()};
    one.core.emplace(options, one.disk, Logger{}, world.now());
    std::vector<Endpoint> all;
    for (const auto& other : machines_) all.push_back(other->endpoint);
    one.core->on_addresses(world.now(), all);
    wake(i, one.life);
  }

  // A write in progress may or may not reach the disk.
  void kill(std::size_t i) {
    Machine& one = *machines_[i];
    if (one.writing && world.random().chance(1, 2)) one.disk = *one.writing;
    one.writing.reset();
    one.core.reset();
    one.is_up = false;
    one.life += 1;
  }

  void wipe(std::size_t i) { machines_[i]->disk = {}; }

  // Creates a difficult state: some machines are bound to one of several plans, and some have left
  // others.
  void entangle() {
    Random& random = world.random();
    std::vector<Plan> plans(random.below(5));
    for (Plan& plan : plans) {
      plan = {.round = random.between(1, 5), .cluster = ClusterUid(random.next() | 1)};
      std::size_t first = random.below(size());
      for (std::size_t i = 0; i < expected_; ++i) {
        plan.members.push_back(
            {.id = NodeId(i + 1), .endpoint = machines_[(first + i) % size()]->endpoint});
      }
    }
    for (auto& one : machines_) {
      one->disk.round = random.below(3);
      for (const Plan& plan : plans) {
        const Peer* self = plan.find(one->endpoint);
        if (self == nullptr || random.chance(1, 3)) continue;
        one->disk = Note{.round = plan.round, .plan = plan, .self = self->id};
      }
    }
  }

  // Cuts each connection with a probability of one half.
  void cut_some() {
    cuts_.clear();
    for (std::size_t a = 0; a < size(); ++a) {
      for (std::size_t b = a + 1; b < size(); ++b) {
        if (world.random().chance(1, 2)) cuts_.insert({a, b});
      }
    }
  }
  void heal() { cuts_.clear(); }

  // Returns the clusters of all notes that are settled.
  std::set<ClusterUid> settled() const {
    std::set<ClusterUid> clusters;
    for (const auto& one : machines_) {
      if (one->disk.is_settled) clusters.insert(one->disk.plan.cluster);
    }
    return clusters;
  }

  std::string describe() const {
    std::string text;
    for (const auto& one : machines_) {
      text += to_string(one->endpoint) + (one->is_up ? " up" : " down") + " round " +
              std::to_string(one->disk.round) + " plan " +
              std::to_string(one->disk.plan.cluster.value()) + "/" +
              std::to_string(one->disk.plan.round) + (one->disk.is_settled ? " settled" : "") +
              (one->disk.token.empty() ? "" : " joined") +
              (one->core ? ": " + to_string(one->core->status(world.now())) : "") + "\n";
      for (const Peer& member : one->disk.plan.members) text += "  " + to_string(member.endpoint);
    }
    return text;
  }

  // Returns the cluster if all machines are in the log of the same one, else none.
  ClusterUid common() const {
    std::set<ClusterUid> clusters;
    for (const auto& one : machines_) clusters.insert(cluster_of(*one));
    return clusters.size() == 1 && formed_.contains(*clusters.begin()) ? *clusters.begin()
                                                                       : ClusterUid{};
  }

 private:
  struct Machine {
    Endpoint endpoint;
    Note disk;
    std::optional<Core> core;  // None once the machine's log is open.
    std::optional<Note> writing;
    bool is_up = false;
    std::uint64_t life = 0;
  };

  static ClusterUid cluster_of(const Machine& one) {
    if (!one.disk.token.empty()) return parse_join_token(one.disk.token)->cluster;
    return one.disk.is_settled ? one.disk.plan.cluster : ClusterUid{};
  }

  void open_log(std::size_t i) {
    Machine& one = *machines_[i];
    one.core.reset();
    if (!one.disk.is_settled) return;
    auto& opened = opened_[one.disk.plan.cluster];
    opened.insert(one.endpoint);
    if (opened.size() == one.disk.plan.members.size()) formed_.insert(one.disk.plan.cluster);
  }

  // Answers like a member, even if its log has not formed yet.
  std::optional<Message> answer_of_log(const Machine& one, const Message& request) {
    ClusterUid cluster = cluster_of(one);
    bool is_formed = formed_.contains(cluster);
    if (auto* asked = std::get_if<LetIn>(&request)) {
      if (!is_formed) return Refused{Errc::no_leader, "nobody leads"};
      JoinToken token{.cluster = cluster, .id = NodeId(++last_id_), .secret = 5, .members = {}};
      token.members.push_back(asked->endpoint);
      return Token{to_string(token)};
    }
    Here here{.endpoint = one.endpoint, .life = one.life, .known = {}};
    here.stage = is_formed ? Stage::member : Stage::settled;
    here.plan = is_formed ? Plan{.cluster = cluster, .members = {}} : one.disk.plan;
    return here;
  }

  void wake(std::size_t i, std::uint64_t life) {
    Machine& one = *machines_[i];
    if (one.life != life || !one.core) return;
    Effects effects;
    one.core->on_time(world.now(), effects);
    perform(i, std::move(effects));
    if (one.core) {
      world.at(std::max(one.core->deadline(), world.now() + Duration(1)),
               [this, i, life] { wake(i, life); });
    }
  }

  void perform(std::size_t i, Effects effects) {
    for (Ask& ask : effects.asks) send(i, ask);
    Machine& one = *machines_[i];
    if (!effects.store) return;
    one.writing = std::move(effects.store);
    world.after(delay(), [this, i, life = one.life] {
      Machine& writer = *machines_[i];
      if (writer.life != life) return;
      writer.disk = *std::exchange(writer.writing, std::nullopt);
      Effects next;
      writer.core->on_stored(world.now(), next);
      perform(i, std::move(next));
      if (writer.disk.is_done()) open_log(i);
    });
  }

  Duration delay() { return sim::between(world.random(), Duration(50), delay_max); }
  bool is_lost() { return world.random().chance(loss_permille, 1000); }

  std::size_t find(const Endpoint& endpoint) const {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      if (machines_[i]->endpoint == endpoint) return i;
    }
    return machines_.size();
  }

  void send(std::size_t from, const Ask& ask) {
    std::size_t to = find(ask.to);
    if (is_lost()) return;
    // A session belongs to one process, so requests to an earlier process do not reach the next
    // one.
    const std::uint64_t asked_life = to == machines_.size() ? 0 : machines_[to]->life;
    world.after(delay(), [this, from, to, ask, asked_life, life = machines_[from]->life] {
      Machine& asker = *machines_[from];
      bool is_cut = cuts_.contains({std::min(from, to), std::max(from, to)}) ||
                    (to < machines_.size() && machines_[to]->life != asked_life);
      if (to == machines_.size() || !machines_[to]->is_up || is_cut) {
        if (asker.life == life && asker.core)
          asker.core->on_unreachable(ask.to, Error{Errc::unreachable, "refused"});
        return;
      }
      Machine& asked = *machines_[to];
      std::optional<Message> answer;
      if (!asked.core) {
        answer = answer_of_log(asked, ask.request);
      } else if (auto* here = std::get_if<Here>(&ask.request)) {
        Effects effects;
        answer = asked.core->on_request(world.now(), *here, effects);
        perform(to, std::move(effects));
      }
      if (!answer || is_lost()) return;
      world.after(delay(), [this, from, ask, life, answer] {
        Machine& hears = *machines_[from];
        if (hears.life != life || !hears.core) return;
        Effects effects;
        hears.core->on_response(world.now(), ask.to, *answer, {}, effects);
        perform(from, std::move(effects));
      });
    });
  }

  std::size_t expected_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::set<std::pair<std::size_t, std::size_t>> cuts_;
  std::map<ClusterUid, std::set<Endpoint>> opened_;
  std::set<ClusterUid> formed_;
  std::uint64_t last_id_ = 100;
};

}  // namespace cluster::forming::test
