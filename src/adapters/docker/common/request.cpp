#include "adapters/docker/common/request.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "base/random.hpp"
#include "base/text/hex.hpp"
#include "base/text/parse.hpp"
#include "runtime/http/target.hpp"

namespace cluster::docker {

std::vector<std::string> query_values(const Request& request, const std::string& name) {
  const std::string& target = request.exchange.request().target;
  std::vector<std::string> values;
  for (const std::string& part : split<std::string>(target.substr(target.find('?') + 1), "&")) {
    if (auto form = http::parse_form(part); form.contains(name)) values.push_back(form[name]);
  }
  return values;
}

agentlib::ByteSource streamed_body(Request& request) {
  return [&request, pending = std::string()](
             char* to, std::size_t size,
             const std::stop_token& cancel) mutable -> Result<std::size_t> {
    if (pending.empty()) {
      auto more = request.exchange.read(cancel);
      if (!more) return more.error();
      pending = *std::move(more);
    }
    const std::size_t count = pending.copy(to, size);
    pending.erase(0, count);
    return count;
  };
}

void discard_body(Request& request) {
  for (auto part = request.exchange.read(); part && !part->empty();) part = request.exchange.read();
}

Reply json_reply(const Json& body, int status) {
  return {.status = status, .content_type = "application/json", .body = printed(body) + "\n"};
}

Reply error_reply(int status, const std::string& message) {
  return json_reply({{"message", message}}, status);
}

int status_of(const Error& error) {
  switch (error.code) {
    case Errc::invalid_argument: return 400;
    case Errc::permission: return 403;
    case Errc::not_found: return 404;
    case Errc::already_exists:
    case Errc::conflict: return 409;
    case Errc::too_large: return 413;
    case Errc::unsupported: return 501;
    case Errc::no_leader:
    case Errc::overloaded:
    case Errc::unreachable: return 503;
    default: return 500;
  }
}

std::string_view without_version(std::string_view path) {
  const std::size_t end = path.find_first_not_of("0123456789.", 2);
  return path.starts_with("/v") && end != path.npos && path[end] == '/' ? path.substr(end) : path;
}

std::optional<std::string> match_path(std::string_view pattern, std::string_view path) {
  const std::size_t star = pattern.find('*');
  if (star == pattern.npos) return pattern == path ? std::optional(std::string()) : std::nullopt;
  if (path.size() < pattern.size() || !path.starts_with(pattern.substr(0, star)) ||
      !path.ends_with(pattern.substr(star + 1)))
    return std::nullopt;
  return std::string(path.substr(star, path.size() - pattern.size() + 1));
}

Client lasting_client(const Scope& scope) {
  const std::stop_source never;  // `with` ignores a token that has no source.
  return scope.client.with({.cancel = never.get_token()});
}

WallTime wall_now() {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
}

std::string random_id() {
  std::string id;
  while (id.size() < 64) id += hex_of(system_random());
  // The short id is a host name, which must not look like a number.
  if (id.find_first_not_of("0123456789") >= 12) id.front() = 'a';
  return id;
}

bool pause_for(const Scope& scope, Duration time) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, scope.stop, time, [] { return false; });
  return !scope.stop.stop_requested();
}

Result<Json> read_record(const Scope& scope, const std::string& key) {
  const auto record = scope.records.get(key);
  if (!record) return record.error();
  return parse_json(*record ? (*record)->value : "null");
}

hosting::RecordWrite event_record(std::string_view type, const std::string& action,
                                  const std::string& id, const Labels& attributes) {
  const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  const bool is_swarm = type == "service" || type == "node" || type == "secret" || type == "config";
  Json event = {{"Type", type},
                {"Action", action},
                {"Actor", {{"ID", id}, {"Attributes", attributes}}},
                {"scope", is_swarm ? "swarm" : "local"},
                {"time", now / std::chrono::seconds(1)},
                {"timeNano", now.count()}};
  if (type == "container" || type == "image") {
    event["status"] = action;
    event["id"] = id;
    if (attributes.contains("image")) event["from"] = attributes.at("image");
  }
  return {.key = event_records + hex_of(static_cast<std::uint64_t>(now.count())) +
                 hex_of(system_random()),
          .value = printed(event)};
}

}  // namespace cluster::docker
