#include "agentlib/network/proxy/ingress/stored_routes.hpp"

#include <unistd.h>

#include <cstddef>

#include "api/wire/admin_body.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

// It has a line with a checksum, and then the leader's response as an `AdminMessage`.
constexpr const char* stored_routes_file = "routes";

}  // namespace

Result<void> StoredRoutes::store(const wire::InstanceRows& instances) {
  wire::InstanceRows routes{.exposed = instances.exposed};
  if (!written_) written_ = load();  // A restart on a full disk must not lose them.
  if (routes == written_) return {};
  written_.reset();
  const Bytes message = wire::encode(wire::AdminMessage{.id = 1, .body = routes});
  const std::string text =
      std::to_string(crc32c(message.view())) + "\n" + std::string(message.view());
  if (const int code =
          agentlib::write_file(directory_, stored_routes_file, text, {.durable = true})) {
    ::unlink((directory_ + "/" + stored_routes_file).c_str());
    return agentlib::system_error("write to " + directory_, code);
  }
  written_ = std::move(routes);
  return {};
}

std::optional<wire::InstanceRows> StoredRoutes::load() const {
  const std::string text = agentlib::read_file(directory_ + "/" + stored_routes_file).value_or("");
  const std::size_t end = text.find('\n');
  if (end == std::string::npos) return std::nullopt;
  const Bytes bytes(ByteView(text).substr(end + 1));
  if (text.substr(0, end) != std::to_string(crc32c(bytes.view()))) return std::nullopt;
  const auto message = wire::decode_admin_message(bytes.view());
  if (!message || !message->body.is<wire::InstanceRows>()) return std::nullopt;
  return message->body.get<wire::InstanceRows>();
}

}  // namespace cluster::proxy
