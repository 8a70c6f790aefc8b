#include "functions/foreign/channel.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <ranges>
#include <utility>

namespace cluster::functions {
namespace {

constexpr std::size_t value_part_size = 1 << 20;
constexpr std::size_t read_size = 256 << 10;

// The kernel does not join the descriptors of several writes.
struct alignas(cmsghdr) DescriptorRoom {
  std::array<char, CMSG_SPACE(sizeof(int))> bytes{};
};

}  // namespace

ProcessChannel::ProcessChannel(agentlib::OwnedFile socket, StoredValue::Space space, bool is_remote)
    : socket_(std::move(socket)),
      wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      space_(std::move(space)),
      is_remote_(is_remote) {
  if (!wake_) shut();
}

void ProcessChannel::wake() const { ::eventfd_write(wake_.get(), 1); }

void ProcessChannel::shut() const { ::shutdown(socket_.get(), SHUT_RDWR); }

bool ProcessChannel::has_ended() const {
  pollfd asked{socket_.get(), POLLRDHUP, 0};
  return ::poll(&asked, 1, 0) > 0;
}

void ProcessChannel::send(FrameKind kind, const std::vector<std::int64_t>& numbers,
                          ByteView bytes) {
  if (output_.empty() || output_.back().value) output_.emplace_back();
  ProcessFrame::append_head(output_.back().own, kind, numbers, bytes.size());
  output_.back().own += bytes;
}

std::int64_t ProcessChannel::share(const std::shared_ptr<StoredValue>& value) {
  Shared& known = shared_[value.get()];
  known.round = round_;
  if (!known.value.expired()) return -known.id;
  if (known.id != 0) dropped_.push_back(known.id);
  known = {value, ++ids_, round_};
  const std::array numbers{known.id, static_cast<std::int64_t>(value->view().size())};
  ByteView rest = is_remote_ || value->descriptor() < 0 ? value->view() : ByteView();
  do {
    Output& output = output_.emplace_back("", value, rest.substr(0, value_part_size));
    ProcessFrame::append_head(output.own, FrameKind::value, numbers, output.part.size());
    rest.remove_prefix(output.part.size());
  } while (!rest.empty());
  return -known.id;
}

void ProcessChannel::trim(std::uint64_t size, bool has_used) {
  std::vector<std::pair<std::uint64_t, const StoredValue*>> by_age;
  for (const auto& [address, known] : shared_) by_age.emplace_back(known.round, address);
  std::ranges::sort(by_age, std::greater());
  for (const auto& [round, address] : by_age) {
    const auto value = shared_.at(address).value.lock();
    if (value && round == round_) continue;
    if (value && value->view().size() <= size) {
      size -= value->view().size();
    } else {
      dropped_.push_back(shared_.extract(address).mapped().id);
    }
  }
  if (has_used) ++round_;
  if (!dropped_.empty()) send(FrameKind::drop, std::exchange(dropped_, {}));
}

// A read reports the end of the process.
void ProcessChannel::flush() {
  while (!output_.empty()) {
    const Output& first = output_.front();
    const ByteView own = ByteView(first.own).substr(std::min(written_, first.own.size()));
    const ByteView part = first.part.substr(written_ - (first.own.size() - own.size()));
    std::array parts{iovec{const_cast<char*>(own.data()), own.size()},
                     iovec{const_cast<char*>(part.data()), part.size()}};
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = parts.size();
    DescriptorRoom room;
    if (first.value && first.part.empty() && written_ == 0) {
      message.msg_control = room.bytes.data();
      message.msg_controllen = room.bytes.size();
      cmsghdr* const control = CMSG_FIRSTHDR(&message);
      *control = {CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS};
      const int descriptor = first.value->descriptor();
      std::memcpy(CMSG_DATA(control), &descriptor, sizeof descriptor);
    }
    const ssize_t sent = ::sendmsg(socket_.get(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) return output_.clear(), shut();
    if (sent < 0) return;
    written_ += static_cast<std::size_t>(sent);
    if (written_ < first.own.size() + first.part.size()) continue;
    written_ = 0;
    output_.pop_front();
  }
}

Result<std::optional<ProcessFrame>> ProcessChannel::next(std::optional<Duration> patience) {
  for (;;) {
    ByteView rest = ByteView(input_).substr(taken_);
    auto frame = ProcessFrame::take(rest);
    taken_ = input_.size() - rest.size();
    if (!frame || (*frame && (*frame)->kind() != FrameKind::value)) return frame;
    if (*frame) {
      if (auto kept = on_value(**frame); !kept) return std::move(kept).error();
      continue;
    }
    if (!socket_) return Error{Errc::unreachable, "it has no connection"};
    flush();
    std::array asked{
        pollfd{socket_.get(), static_cast<short>(output_.empty() ? POLLIN : POLLIN | POLLOUT), 0},
        pollfd{wake_.get(), POLLIN, 0}};
    const auto time =
        patience ? std::chrono::ceil<std::chrono::milliseconds>(*patience).count() : -1;
    const int ready = ::poll(asked.data(), asked.size(), static_cast<int>(time));
    eventfd_t count = 0;
    if (asked[1].revents != 0) ::eventfd_read(wake_.get(), &count);
    if ((asked[0].revents & ~POLLOUT) != 0) {
      if (auto read = receive(); !read) return std::move(read).error();
    }
    if (ready <= 0 || count > 0) return std::optional<ProcessFrame>();
  }
}

Result<void> ProcessChannel::receive() {
  input_.erase(0, std::exchange(taken_, 0));
  if (input_.empty() && input_.capacity() > 4 * value_part_size) input_.shrink_to_fit();
  DescriptorRoom room;
  msghdr message{};
  message.msg_control = room.bytes.data();
  message.msg_controllen = room.bytes.size();
  ssize_t got = 0;
  const std::size_t before = input_.size();
  input_.resize_and_overwrite(before + read_size, [&](char* data, std::size_t) {
    iovec free{data + before, read_size};
    message.msg_iov = &free;
    message.msg_iovlen = 1;
    got = ::recvmsg(socket_.get(), &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    return before + static_cast<std::size_t>(std::max<ssize_t>(got, 0));
  });
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (got <= 0) return Error{Errc::unreachable, "its connection has ended"};
  if (const cmsghdr* control = CMSG_FIRSTHDR(&message);
      control != nullptr && control->cmsg_type == SCM_RIGHTS) {
    int descriptor = -1;
    std::memcpy(&descriptor, CMSG_DATA(control), sizeof descriptor);
    files_.emplace_back(descriptor);
  } else if ((message.msg_flags & MSG_CTRUNC) != 0) {
    files_.emplace_back();  // This process has too many open files.
  }
  return {};
}

Result<void> ProcessChannel::on_value(ProcessFrame& frame) {
  const std::int64_t id = frame.number(), size = frame.number();
  const ByteView part = frame.rest();
  if (!frame.is_sound() || size <= 0 || (part.empty() && files_.empty())) return broken_frame();
  if (part.empty()) {
    arrived_.insert_or_assign(id, StoredValue::adopt(space_, std::move(files_.front())));
    files_.pop_front();
    return {};
  }
  if (!arrived_.contains(id))
    arrived_.emplace(id, std::make_shared<StoredValue>(space_, static_cast<std::size_t>(size)));
  StoredValue::Made& value = arrived_.at(id);
  if (auto written = value ? (*value)->append(part) : Result<void>(); !written)
    value = std::move(written).error();
  return {};
}

Result<Payload> ProcessChannel::take_value(ProcessFrame& frame) {
  const std::int64_t size = frame.number();
  if (size >= 0) return Payload{.small = Bytes(frame.bytes(size))};
  auto held = arrived_.extract(-size);
  if (held && !held.mapped()) return held.mapped().error();
  if (!held || (*held.mapped())->missing() > 0) return broken_frame();
  return Payload{.large = *std::move(held.mapped())};
}

}  // namespace cluster::functions
