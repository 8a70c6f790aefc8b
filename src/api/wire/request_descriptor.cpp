#include "api/wire/request_descriptor.hpp"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "api/wire/admin_messages.hpp"
#include "base/check.hpp"
#include "base/reasons/reasons.hpp"
#include "cluster/project_names.hpp"

namespace cluster::wire {
namespace {

enum class StructSection : std::uint8_t { data, pointers };

// Returns the message as it was encoded when this section of its body had only `kept` words, unless
// a later one is set. It has one segment, and its root has no other content.
Bytes without_added_words(const Bytes& message, StructSection section, std::uint64_t kept) {
  std::vector<std::uint64_t> words(message.size() / 8);
  for (std::size_t i = 0; i < message.size(); ++i)
    words[i / 8] |= std::uint64_t{static_cast<unsigned char>(message.view()[i])} << i % 8 * 8;
  // A struct pointer has its offset from bit 2, its data size from 32, and its pointers from 48.
  const auto pointers_of = [](std::uint64_t* pointer) {
    return std::span(pointer + 1 + (*pointer >> 2 & 0x3fffffff) + (*pointer >> 32 & 0xffff),
                     *pointer >> 48);
  };
  const auto is_set = [](std::uint64_t pointer) { return pointer != 0; };
  const auto root = pointers_of(&words[1]);
  CLUSTER_CHECK(std::ranges::count_if(root, is_set) == 1, "the message has only a body");
  std::uint64_t& body = *std::ranges::find_if(root, is_set);
  const auto pointers = pointers_of(&body);
  const std::span data(pointers.data() - (body >> 32 & 0xffff), pointers.data());
  const auto added = (section == StructSection::data ? data : pointers).subspan(kept);
  if (std::ranges::any_of(added, is_set)) return message;

  const std::uint64_t count = added.size();
  words[0] -= count << 32;  // The size of the segment.
  body -= count << (section == StructSection::data ? 32 : 48);
  if (section == StructSection::pointers) {
    for (std::uint64_t& pointer : pointers_of(&body)) pointer -= is_set(pointer) ? count << 2 : 0;
  }
  const auto first = words.begin() + (added.data() - words.data());
  words.erase(first, first + std::ssize(added));
  std::string bytes(words.size() * 8, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i)
    bytes[i] = static_cast<char>(words[i / 8] >> i % 8 * 8);
  return Bytes(std::move(bytes));
}

}  // namespace

RequestEffect only_reads() { return {true, ProjectEffect::none, {}}; }
RequestEffect changes_despite_migration() { return {false, ProjectEffect::none, {}}; }
RequestEffect changes_project(std::string_view project, ProjectEffect change) {
  return {false, change, project};
}
RequestEffect changes_object(std::string_view name, ProjectEffect change) {
  return {false, change, project_of_name(name)};
}

RequestDescriptor describe_request(const AdminBody& body) {
  return body.visit([]<class Body>([[maybe_unused]] const Body& request) -> RequestDescriptor {
    if constexpr (In<Body, AdminAnswers>) {
      return {.effect = changes_despite_migration().unaudited("it is a response"),
              .permission = for_cluster(Right::permissions)};
    } else {
      return descriptor_of(request);
    }
  });
}

Error old_format_error() {
  return reasons::format_too_old.of(format_is_too_old).as(Errc::unsupported);
}

TypedReason typed_reason_of(const TaskRow& row) {
  return row.why.empty() ? row.status.detail() : row.why_typed;
}

bool is_read_only(const AdminBody& body) { return describe_request(body).effect.is_read_only; }

std::string_view message_name(const AdminBody& body) { return AdminBodies::names[body.index()]; }

std::vector<AdminBody> all_requests() {
  std::vector<AdminBody> all;
  for (std::size_t i = AdminAnswers::size; i < AdminBodies::size; ++i) all.emplace_back().reset(i);
  return all;
}

Bytes encode_for_receipt(AdminBody body) {
  body.visit([&body]<class Body>(const Body&) { normalize_for_receipt(body.get<Body>()); });
  const AdminMessage message{.body = std::move(body)};
  // Stored receipts have hashes of these requests from before their structs grew.
  if (message.body.is<DeployRequest>())
    return without_added_words(encode(message), StructSection::pointers, 5);
  if (message.body.is<AddJoinTokenRequest>())
    return without_added_words(encode(message), StructSection::pointers, 3);
  if (message.body.is<ChangeReservationRequest>())
    return without_added_words(encode(message), StructSection::data, 1);
  return encode(message);
}

}  // namespace cluster::wire
