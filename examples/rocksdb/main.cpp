// A replicated key-value server on RocksDB, and its client. Both read commands from standard input
// until it ends. docs/library/databases.md describes them. All processes need the same
// CLUSTER_SECRET.
#include <charconv>
#include <chrono>
#include <cluster/log.hpp>
#include <cluster/log_client.hpp>
#include <cluster/logger.hpp>
#include <cluster/secret.hpp>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

#include "store.hpp"

namespace {

using namespace cluster;
using kv::take_word;

constexpr const char* usage = R"(usage:
  rocksdb_kv found DIR NUMBER ADDRESS,...  the first start of each founder, from number 1
  rocksdb_kv join DIR ADDRESS TOKEN        the first start of a later member
  rocksdb_kv restore DIR ADDRESS FILE      the first start of a new log, from a backup
  rocksdb_kv open DIR                      every other start
  rocksdb_kv client ADDRESS,...
  rocksdb_kv dump DIR                      prints the data of a stopped member
)";
constexpr ClusterUid cluster_id{1};  // A real program draws one for each installation.

struct StandardError final : LogSink {
  void write(const LogLine& line) override {
    const std::string level(to_string(line.level));
    std::fprintf(stderr, "%s: %s\n", level.c_str(), to_text(line).c_str());
  }
};

NodeId member_id(ByteView text) {
  std::uint64_t id = 0;
  const char* end = text.data() + text.size();
  if (std::from_chars(text.data(), end, id).ptr == end && id != 0) return NodeId(id);
  throw std::runtime_error("'" + std::string(text) + "' is not the number of a member");
}

// Uses the data through a `Log` or a `LogClient`.
std::string use(auto& log, const std::string& verb, ByteView rest) {
  if (verb == "get") return std::string(log.query(Bytes(rest)).get().value().view());
  if (verb != "put" && verb != "append") return "error unknown command; try put, append or get";
  const std::string request = take_word(rest);
  if (rest.empty()) return "error expected " + verb + " REQUEST KEY VALUE";
  const Bytes command(verb + ' ' + std::string(rest));
  return std::string(log.propose_once(request, command).get().value().view());
}

std::string manage(Log& log, const std::string& verb, ByteView rest) {
  if (verb == "leader") return "ok " + to_field(log.leadership().leader);
  if (verb == "range") return "ok " + to_field(log.range().first) + ' ' + to_field(log.range().end);
  if (verb == "backup") return "ok " + to_field(log.backup(std::string(rest)).get().value());
  if (verb == "health") {
    const Health health = log.health();
    if (health.is_ready) return "ok ready";
    return (health.is_live ? "ok not ready: " : "error stopped: ") + health.reason;
  }
  if (verb == "members") {
    std::string line = "ok";
    for (const MemberInfo& one : log.members().members) {
      line += ' ' + to_field(one.id) + ':' + std::string(to_string(one.role)) + ':' + one.label;
    }
    return line;
  }
  if (verb == "metric") {
    for (const Metric& metric : log.metrics()) {
      if (metric.name == rest) return "ok " + to_field(metric.value);
    }
    return "error the log has no such metric";
  }
  if (verb == "add") {
    const AddMember newcomer{.endpoint = parse_endpoint(rest).value()};
    return "ok " + to_string(log.add_member(newcomer).get().value());
  }
  if (verb == "replace") {
    const NodeId from = member_id(take_word(rest));
    const NodeId to = member_id(rest);
    log.replace_member(from, to, {.timeout = std::chrono::hours(24)}).get().value();
    return "ok";
  }
  return use(log, verb, rest);
}

void answer_lines(const std::function<std::string(const std::string&, ByteView)>& answer) {
  for (std::string line; std::getline(std::cin, line); std::cout << '\n' << std::flush) {
    ByteView rest = line;
    const std::string verb = take_word(rest);
    try {
      std::cout << answer(verb, rest);
    } catch (const std::exception& error) {
      std::cout << "error " << error.what();
    }
  }
}

Result<Log> start(Runtime& runtime, kv::Store& store, const std::vector<std::string>& words) {
  LogOptions options{
      .directory = words[1] + "/log", .serve_clients = true, .state = &store, .label = "v1"};
  if (words[0] == "open") return Log::open(runtime, options);
  if (words[0] != "found") options.listen = parse_endpoint(words[2]).value();
  if (words[0] == "restore") return Log::restore(runtime, words[3], options);
  if (words[0] == "join") {
    options.join = words[3];
    return Log::open(runtime, options);
  }
  options.cluster = cluster_id;
  options.self = member_id(words[2]);
  for (const Endpoint& endpoint : parse_endpoints(words[3]).value()) {
    options.members.push_back({NodeId(options.members.size() + 1), endpoint});
  }
  return Log::found(runtime, options);
}

void run(const std::vector<std::string>& words) {
  if (words[0] == "dump") {
    if (!std::filesystem::exists(words[1] + "/log")) {
      throw std::runtime_error(words[1] + " is not the directory of a member");
    }
    return kv::Store(words[1]).dump(std::cout);
  }
  StandardError sink;
  auto tls = tls_from_secret(secret_from_environment()).value();
  Runtime runtime = Runtime::threads({.security = tls, .log_sink = &sink});
  if (words[0] == "client") {
    const auto members = parse_endpoints(words[1]).value();
    auto client = LogClient::open(runtime, {.cluster = cluster_id, .members = members}).value();
    answer_lines([&](const std::string& verb, ByteView rest) { return use(client, verb, rest); });
  } else {
    kv::Store store(words[1]);
    Log log = start(runtime, store, words).value();
    answer_lines([&](const std::string& verb, ByteView rest) { return manage(log, verb, rest); });
  }
}

}  // namespace

int main(int argc, char** argv) try {
  std::ios::sync_with_stdio(false);  // Long lines are read much faster.
  const std::vector<std::string> words(argv + 1, argv + argc);
  const std::map<std::string, std::size_t> sizes{{"found", 4}, {"join", 4},   {"restore", 4},
                                                 {"open", 2},  {"client", 2}, {"dump", 2}};
  if (words.empty() || !sizes.contains(words[0]) || sizes.at(words[0]) != words.size()) {
    std::cerr << usage;
    return 2;
  }
  run(words);
} catch (const std::exception& error) {
  std::cerr << "rocksdb_kv: " << error.what() << '\n';
  return 1;
}
