#include "adapters/operator_api/agent/container_input.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/api_request.hpp"
#include "base/text/parse.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t record_size_max = 4u << 20;
constexpr std::size_t digits_max = 10;

}  // namespace

ContainerInput::ContainerInput(std::shared_ptr<http::HttpBody> body, mesos::Format format,
                               std::shared_ptr<HttpReply> reply, Write write)
    : body_(std::move(body)), format_(format), reply_(std::move(reply)), write_(std::move(write)) {}

void ContainerInput::read() {
  body_->read([self = shared_from_this()](http::HttpPart part) { self->take(std::move(part)); });
}

void ContainerInput::take(http::HttpPart part) {
  if (part.state == http::HttpBodyState::lost) return;
  const bool is_last = part.state == http::HttpBodyState::complete;
  rest_ += part.bytes;
  std::vector<Call> calls;
  std::string problem = take_calls(calls);
  if (problem.empty() && is_last && (!rest_.empty() || container_.empty())) {
    problem = "The body must have whole records, of which the first has the container's id";
  }
  if (!problem.empty()) return reply_->respond(refusal(400, problem));
  if (container_.empty()) return read();
  write_(container_, std::move(calls),
         [self = shared_from_this(), is_last](std::optional<HttpResponse> end) {
           if (end || is_last)
             return self->reply_->respond(std::move(end).value_or(HttpResponse()));
           self->read();
         });
}

std::string ContainerInput::take_calls(std::vector<Call>& calls) {
  std::string_view text = rest_;
  std::string problem;
  while (!text.empty() && problem.empty()) {
    const std::size_t digits = text.find('\n');
    if (digits == std::string_view::npos && text.size() <= digits_max) break;
    const std::size_t size = to_number<std::size_t>(text.substr(0, digits)).value_or(SIZE_MAX);
    if (digits == std::string_view::npos || size > record_size_max) {
      return "A record must be its size in decimal, a line break, and its bytes; at most 4 MiB";
    }
    if (text.size() - digits - 1 < size) break;
    problem = add(text.substr(digits + 1, size), calls);
    text.remove_prefix(digits + 1 + size);
  }
  rest_.erase(0, rest_.size() - text.size());
  return problem;
}

std::string ContainerInput::add(std::string_view record, std::vector<Call>& calls) {
  Call call;
  const auto read = mesos::decode(record, format_, call);
  if (!read) return "Failed to parse a record: " + read.error().context;
  if (std::string problem = problem_of_parts(call); !problem.empty()) return problem;
  if (call.type() != Call::ATTACH_CONTAINER_INPUT) {
    return "Only ATTACH_CONTAINER_INPUT is sent in records";
  }
  if (!container_.empty()) return calls.push_back(std::move(call)), "";
  container_ = call.attach_container_input().container_id().value();
  return container_.empty() ? "The first record must have the container's id" : "";
}

}  // namespace cluster::gateway
