#include "api/wire/request_descriptor.hpp"

#include <utility>
#include <vector>

#include "api/wire/admin_messages.hpp"

namespace cluster::wire {

RequestDescriptor describe_request(const AdminBody& body) {
  return body.visit([]<class Body>([[maybe_unused]] const Body& request) -> RequestDescriptor {
    if constexpr (In<Body, AdminAnswers>) {
      return {};
    } else {
      return descriptor_of(request);
    }
  });
}

bool is_read_only(const AdminBody& body) { return describe_request(body).is_read_only; }

std::string_view message_name(const AdminBody& body) { return AdminBodies::names[body.index()]; }

std::vector<AdminBody> all_requests() {
  std::vector<AdminBody> all;
  for (std::size_t i = AdminAnswers::size; i < AdminBodies::size; ++i) all.emplace_back().reset(i);
  return all;
}

Bytes encode_for_receipt(AdminBody body) {
  body.visit([&body]<class Body>(const Body&) { normalize_for_receipt(body.get<Body>()); });
  return encode(AdminMessage{.body = std::move(body)});
}

}  // namespace cluster::wire
