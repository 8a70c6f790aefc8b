#include "agentlib/volumes/csi/grpc_call.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/files/record_fields.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {

namespace {

// A message follows a byte that says whether it is compressed, and four bytes with its size.
constexpr std::size_t grpc_prefix_size = 5;
constexpr std::size_t status_text_max = 500;

struct GrpcStatus {
  std::string_view name;
  Errc code;
  Outcome outcome = Outcome::not_applied;
};

// The index is the number of the status.
constexpr std::array<GrpcStatus, 17> grpc_statuses{{
    {"OK", Errc::ok},
    {"CANCELLED", Errc::unreachable, Outcome::maybe},
    {"UNKNOWN", Errc::failed, Outcome::maybe},
    {"INVALID_ARGUMENT", Errc::invalid_argument},
    {"DEADLINE_EXCEEDED", Errc::timed_out, Outcome::maybe},
    {"NOT_FOUND", Errc::not_found},
    {"ALREADY_EXISTS", Errc::already_exists, Outcome::maybe},
    {"PERMISSION_DENIED", Errc::permission},
    {"RESOURCE_EXHAUSTED", Errc::overloaded, Outcome::maybe},
    {"FAILED_PRECONDITION", Errc::fenced},
    {"ABORTED", Errc::overloaded, Outcome::maybe},
    {"OUT_OF_RANGE", Errc::invalid_argument},
    {"UNIMPLEMENTED", Errc::unsupported},
    {"INTERNAL", Errc::failed, Outcome::maybe},
    {"UNAVAILABLE", Errc::unreachable, Outcome::maybe},
    {"DATA_LOSS", Errc::failed, Outcome::maybe},
    {"UNAUTHENTICATED", Errc::permission},
}};

std::string grpc_prefix(std::size_t size) {
  std::string prefix(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) prefix.push_back(static_cast<char>(size >> shift));
  return prefix;
}

// Undoes the percent-encoding, and returns one line that tables and logs can show.
std::string status_text(std::string_view encoded) {
  std::string text;
  while (!encoded.empty() && text.size() < status_text_max) {
    std::string byte;
    const bool is_encoded =
        encoded.size() >= 3 && encoded.front() == '%' && from_hex(encoded.substr(1, 2), byte);
    const char c = is_encoded ? byte.front() : encoded.front();
    text.push_back(static_cast<unsigned char>(c) < ' ' || c == '\x7f' ? ' ' : c);
    encoded.remove_prefix(is_encoded ? 3 : 1);
  }
  if (!is_utf8(text))
    std::ranges::replace_if(
        text, [](char c) { return (c & 0x80) != 0; }, '?');
  return text;
}

}  // namespace

Result<std::string> call_grpc(const GrpcCall& call, const std::stop_token& cancel) {
  const auto milliseconds = std::chrono::ceil<std::chrono::milliseconds>(call.time_max).count();
  auto answer = net::send({.url = "http://localhost/" + call.method,
                           .body = grpc_prefix(call.request.size()) + call.request,
                           .headers = {"content-type: application/grpc", "te: trailers",
                                       "grpc-timeout: " + std::to_string(milliseconds) + "m"},
                           .unix_socket = call.socket,
                           .is_http2 = true,
                           .uses_proxies = false,
                           // The server's own word about the deadline comes first.
                           .time_max = call.time_max + std::chrono::seconds(1)},
                          cancel);
  if (answer) return read_grpc_response(*answer);
  Error error = std::move(answer).error();
  error.context = "no answer at " + call.socket + ": " + error.context;
  error.outcome = Outcome::maybe;
  return error;
}

Result<std::string> read_grpc_response(const net::WebAnswer& answer) {
  std::size_t number = 0;
  if (!parse_number(answer.header("grpc-status"), number)) {
    return Error{Errc::unreachable, "the response has no status of gRPC", Outcome::maybe};
  }
  if (number != 0) {
    constexpr std::size_t unknown = 2;
    const GrpcStatus& status = grpc_statuses[number < grpc_statuses.size() ? number : unknown];
    const std::string text = status_text(answer.header("grpc-message"));
    return Error{status.code, std::string(status.name) + (text.empty() ? "" : ": " + text),
                 status.outcome};
  }
  const std::string& body = answer.body;
  if (body.size() < grpc_prefix_size ||
      !body.starts_with(grpc_prefix(body.size() - grpc_prefix_size))) {
    return Error{Errc::protocol, "the response is not one plain message", Outcome::maybe};
  }
  return body.substr(grpc_prefix_size);
}

bool is_temporary(const Error& error) {
  return error.code == Errc::unreachable || error.code == Errc::timed_out ||
         error.code == Errc::overloaded;
}

}  // namespace cluster::agentlib
