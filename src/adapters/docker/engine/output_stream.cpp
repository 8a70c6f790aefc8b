#include "adapters/docker/engine/output_stream.hpp"

#include <utility>

#include "cluster/text.hpp"

namespace cluster::docker {

OutputStream::OutputStream(Request& request, bool has_terminal, bool upgrades)
    : request_(request), has_terminal_(has_terminal) {
  const Reply head{.content_type = has_terminal ? "application/vnd.docker.raw-stream"
                                                : "application/vnd.docker.multiplexed-stream"};
  if (!upgrades) {
    request.exchange.begin_stream(head);
    return;
  }
  request.exchange.upgrade(head);
  // docker-py loses output that it receives together with the head.
  if (request.exchange.request().header("user-agent").find("python") != std::string_view::npos)
    quiet_until_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
}

bool OutputStream::write(bool is_error, std::string_view data) {
  if (data.empty()) return true;
  if (const auto now = std::chrono::steady_clock::now(); now < quiet_until_)
    pause_for(request_, std::chrono::ceil<Duration>(quiet_until_ - now));
  return has_terminal_ ? request_.exchange.write(data)
                       : request_.exchange.write(stream_frame(is_error, data));
}

// Stream 3 carries the daemon's errors, which not all clients show.
void OutputStream::fail(const std::string& why) {
  write(true, "Error grabbing logs: " + why + "\n");
  if (has_terminal_) return abort();
  request_.exchange.write("\3" + stream_frame(true, why).substr(1));
}

Result<void> relay_input(Request& request, const ExecSession& session, DetachKeys keys,
                         const std::stop_token& stop) {
  while (!keys.were_pressed()) {
    auto data = request.exchange.read(stop);
    if (!data) return data.error();
    if (data->empty()) return {};
    *data = keys.filter(*data);
    if (data->empty()) continue;
    auto written = request.client.with({.cancel = stop})
                       .exec_api()
                       .write(session, Bytes(*std::move(data)))
                       .get();
    if (!written) return written;
  }
  return {};
}

Result<TerminalSize> terminal_size_in(const Query& query) {
  const auto rows = parse_whole_number(query_text(query, "h"), 0, UINT16_MAX);
  const auto columns = parse_whole_number(query_text(query, "w"), 0, UINT16_MAX);
  if (!rows || !columns)
    return Error{Errc::invalid_argument, "h and w must be the numbers of rows and columns"};
  return TerminalSize{static_cast<std::uint16_t>(*rows), static_cast<std::uint16_t>(*columns)};
}

}  // namespace cluster::docker
