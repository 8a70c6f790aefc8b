#include "functions/mesh.hpp"

#include <algorithm>
#include <vector>

#include "functions/parts.hpp"

namespace cluster::functions {

Mesh::Mesh(Parts& parts) : parts_(parts) {
  const std::string& name = parts.engine.work_options.member;
  const Offer own{.copy = parts.engine.copy};
  links_.emplace(own_dialed, Link{{name, true, own}});
  links_.emplace(own_accepted, Link{{name, false, own}});
  dialed_.emplace(name, own_dialed);
}

LinkId Mesh::link_to(std::uint64_t copy) const {
  for (const auto& [id, link] : links_) {
    if (link.peer.offer && link.peer.offer->copy == copy) return id;
  }
  return {};
}

LinkId Mesh::reach(const std::string& name) {
  if (const auto found = dialed_.find(name); found != dialed_.end()) return found->second;
  look_at_members();
  if (!members_.contains(name) || paused_.contains(name)) return {};
  return dialed_[name] = add({{name, true}, parts_.engine.work->open_call(name, link_handler)});
}

void Mesh::reach_all() {
  if (!std::exchange(reaches_all_, true)) on_rows();
}

void Mesh::look_at_members() {
  if (!std::exchange(are_members_stale_, false) || !parts_.engine.work) return;
  members_.clear();
  for (const WorkMember& member : parts_.engine.work->members())
    members_[member.name] = std::ranges::contains(member.kinds, work::keyed_calls_kind);
}

void Mesh::on_rows() {
  are_members_stale_ = true;
  if (!reaches_all_ && dialed_.size() == 1) return;
  look_at_members();
  // A call waits for an absent copy. An open one ends by itself.
  for (const auto& [name, link] : auto(dialed_)) {
    if (!is_own(link) && !peer(link).offer && !members_.contains(name))
      lose(link, {Errc::unreachable, "the copy \"" + name + "\" has left"});
  }
  for (const auto& [name, has_slots] : members_) {
    if (reaches_all_ && has_slots) reach(name);
  }
}

void Mesh::on_tick() {
  if (!std::exchange(paused_, {}).empty()) on_rows();
}

void Mesh::accept(IncomingCall call, Promise<Bytes> end) {
  add({.peer = {call.caller(), false}, .accepted = call, .end = std::move(end)});
}

LinkId Mesh::add(Link link) {
  const LinkId id(++links_made_);
  links_.emplace(id, std::move(link));
  send(id, offer());
  read(id);
  return id;
}

Offer Mesh::offer() const {
  const Engine& engine = parts_.engine;
  return {engine.copy,
          engine.work_options.version,
          engine.slots,
          engine.resources.to_string(),
          engine.catalog.functions(),
          parts_.is_leaving()};
}

void Mesh::announce() {
  const Offer now = offer();
  for (const auto& [id, link] : links_) send(id, now);
}

void Mesh::send(LinkId id, Message message) {
  if (is_own(id)) {
    own_.emplace_back(id == own_dialed ? own_accepted : own_dialed, std::move(message));
  } else if (const auto link = links_.find(id); link != links_.end()) {
    append_message(link->second.unsent, message);
    unsent_.insert(id);
  }
}

bool Mesh::deliver_own() {
  if (own_.empty()) return false;
  for (; !own_.empty(); own_.pop_front())
    deliver(own_.front().first, std::move(own_.front().second));
  return true;
}

// The windows of the dispatcher limit what waits in a stream, and a read reports its failure.
void Mesh::flush() {
  for (const LinkId id : std::exchange(unsent_, {})) {
    Link& link = links_.at(id);
    Bytes data(std::exchange(link.unsent.bytes(), {}));
    static_cast<void>(link.dialed ? link.dialed->write(std::move(data))
                                  : link.accepted->write(std::move(data)));
  }
}

void Mesh::read(LinkId id) {
  Link& link = links_.at(id);
  parts_.engine.loop->then(
      link.dialed ? link.dialed->read() : link.accepted->read(),
      [this, id](Result<std::optional<Bytes>> got) { on_read(id, std::move(got)); });
}

void Mesh::on_read(LinkId id, Result<std::optional<Bytes>> got) {
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  if (!got) return lose(id, got.error());
  Link& link = found->second;
  const auto named = [&link](const char* what) {
    return "the copy \"" + link.peer.name + "\" " + what;
  };
  if (!*got) return lose(id, {Errc::unreachable, named("has closed")});
  ByteView rest = link.unread.append((*got)->view());
  std::vector<Message> messages;
  const bool is_sound =
      take_messages(rest, messages) &&
      (link.peer.offer || messages.empty() || std::holds_alternative<Offer>(messages.front()));
  if (!is_sound) return lose(id, {Errc::protocol, named("has broken the protocol of functions")});
  if (!messages.empty()) std::string(rest).swap(link.unread);
  read(id);
  for (Message& message : messages) deliver(id, std::move(message));
}

void Mesh::deliver(LinkId id, Message message) {
  if (const auto* offer = std::get_if<Offer>(&message)) links_.at(id).peer.offer = *offer;
  parts_.on_message(id, std::move(message));
}

void Mesh::lose(LinkId id, const Error& why) {
  const Peer lost = peer(id);
  if (lost.is_dialed) {
    dialed_.erase(lost.name);
    paused_.insert(lost.name);
    parts_.want_tick();
  }
  links_.erase(id);
  unsent_.erase(id);
  parts_.on_lost(id, {Errc::unreachable, why.context, Outcome::maybe});
}

}  // namespace cluster::functions
