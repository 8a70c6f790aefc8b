#include "registry/digests/digest_watch.hpp"

#include <algorithm>
#include <fstream>
#include <utility>

#include "api/wire/file_messages.hpp"
#include "base/metrics/metrics.hpp"
#include "replog/open.hpp"

namespace cluster::registry {
namespace {

constexpr Duration ask_timeout = std::chrono::seconds(30);
constexpr std::uint32_t part_size = 4u << 20;
// Pause between the first comparisons, through which masters agree on a newer format. It is short
// because that format is needed soon after the last master has started. It doubles up to the
// interval.
constexpr Duration first_pause = std::chrono::seconds(1);

class Text final : public SnapshotWriter, public SnapshotReader {
 public:
  explicit Text(std::string bytes = {}) : bytes_(std::move(bytes)) {}
  Result<void> write(ByteView more) override {
    bytes_ += more;
    return {};
  }
  Result<Bytes> read(std::size_t bytes_max) override {
    Bytes part(ByteView(bytes_).substr(at_, bytes_max));
    at_ += part.size();
    return part;
  }
  std::string take() { return std::move(bytes_); }

 private:
  std::string bytes_;
  std::size_t at_ = 0;
};

Result<std::string> bytes_of(const SnapshotJob& job) {
  Text text;
  auto written = job(text);
  return written ? Result<std::string>(text.take()) : std::move(written).error();
}

}  // namespace

DigestWatch::DigestWatch(runtime::Host& host, Log& log, DigestWatchOptions options)
    : host_(host),
      log_(log),
      options_(std::move(options)),
      logger_(host.logger().with_part("registry")),
      check_(log.self()),
      others_(host, {}),
      known_end_(log.range().end) {
  alarm_ = host_.make_alarm([this] { ask(); });
  if (options_.interval <= Duration{}) return;
  alarm_->set(host_.now() + next_pause());
  if (!options_.is_urgent) return;
  log_.watch_leadership(lifeline_.guard([this](const Leadership& leadership) {
    if (!leadership.is_self || !options_.is_urgent()) return;
    pause_ = {};
    alarm_->set(host_.now());
  }));
}

Duration DigestWatch::next_pause() {
  if (!options_.is_urgent || !options_.is_urgent()) return options_.interval;
  pause_ = pause_ == Duration{} ? first_pause : 2 * pause_;
  return pause_ = std::min(pause_, options_.interval);
}

void DigestWatch::ask() {
  alarm_->set(host_.now() + next_pause());
  const Leadership leadership = log_.leadership();
  if (!leadership.is_self || is_stopping_ || !options_.has_news(check_.at())) return;
  append(CompareDigests{.term = leadership.term});
}

// A lost report is replaced by the next comparison.
void DigestWatch::append(const DigestNote& note) {
  log_.append(encode(note)).then([](const Result<Position>&) {});
}

bool DigestWatch::on_compare(Position at, const Digest& digest, SnapshotJob view) {
  if (is_stopping_) return false;
  const auto report = check_.compare(at, digest);
  view_.reset();
  // This entry is applied again after a restart; it was evaluated before.
  if (at < known_end_) return false;
  view_ = View{.at = at, .job = std::move(view), .bytes = nullptr};
  ++checks_;
  append(report);
  return true;
}

void DigestWatch::on_report(const ReportDigest& report) {
  if (!view_ || is_stopping_) return;
  using Verdict = DigestCheck::Verdict;
  switch (check_.on(report, judges())) {
    case Verdict::open: break;
    case Verdict::agreed:
      ++agreed_;
      view_.reset();
      break;
    case Verdict::differ:
      ++differences_;
      for (NodeId other : check_.different_ones()) {
        logger_.error("another replica's state differs from this one's", "member", other, "at",
                      check_.at());
      }
      break;
    case Verdict::odd: begin_stop(); break;
  }
}

// Returns the voters that have joined. Witnesses keep no state, and learners may lag behind.
std::vector<NodeId> DigestWatch::judges() const {
  std::vector<NodeId> found;
  for (const MemberInfo& member : log_.members().members) {
    if (member.role == MemberRole::voter && member.has_joined) found.push_back(member.id);
  }
  return found;
}

void DigestWatch::read_state(const wire::ReadSnapshot& asked, Done done) {
  if (!view_ || asked.id != compared_state_id(view_->at)) {
    return done(Error{Errc::not_found, "the state of that position is not kept here"});
  }
  auto part = [](const std::string& bytes, const wire::ReadSnapshot& wanted) {
    const std::size_t offset = std::min<std::size_t>(wanted.offset, bytes.size());
    return Bytes(ByteView(bytes).substr(offset, wanted.size_max));
  };
  if (view_->bytes) return done(part(*view_->bytes, asked));
  auto keep = lifeline_.guard([this, at = view_->at](std::shared_ptr<const std::string> bytes) {
    if (view_ && view_->at == at) view_->bytes = std::move(bytes);
  });
  host_.post_background([&host = host_, job = view_->job, asked, part, keep = std::move(keep),
                         done = std::move(done)]() mutable {
    auto made = bytes_of(job);
    host.post([made = std::move(made), asked, part, keep = std::move(keep),
               done = std::move(done)]() mutable {
      if (!made) return done(std::move(made).error());
      auto bytes = std::make_shared<const std::string>(*std::move(made));
      done(part(*bytes, asked));
      keep(std::move(bytes));
    });
  });
}

void DigestWatch::begin_stop() {
  is_stopping_ = true;
  ++differences_;
  logger_.error("this replica's state is not that of the others", "at", check_.at());
  fetch_right_state(0);
}

// Reads the correct state in parts, from the first replica that returns it completely.
void DigestWatch::fetch_right_state(std::size_t from) {
  const std::vector<NodeId> right = check_.right_ones();
  std::optional<Endpoint> endpoint;
  for (const MemberInfo& member : log_.members().members) {
    if (from < right.size() && member.id == right[from]) endpoint = member.endpoint;
  }
  if (!endpoint) return stop("no other " + options_.replica + " gave its state to compare with\n");
  const wire::ReadSnapshot question{
      .id = compared_state_id(check_.at()), .offset = right_state_.size(), .size_max = part_size};
  others_.ask_at(*endpoint, question, ask_timeout)
      .then([&host = host_, take = lifeline_.guard([this, from](Result<wire::LogChunk> chunk) {
        if (!chunk) {
          right_state_.clear();
          return fetch_right_state(from + 1);
        }
        right_state_ += chunk->data.view();
        if (!chunk->ended) return fetch_right_state(from);
        auto found = difference();
        stop(found ? *found : "no difference: " + found.error().message() + "\n");
      })](Result<wire::AdminBody> body) mutable {
        host.post([take, chunk = admin::expect<wire::LogChunk>(std::move(body))]() mutable {
          take(std::move(chunk));
        });
      });
}

Result<std::string> DigestWatch::difference() const {
  auto ours = bytes_of(view_->job);
  if (!ours) return std::move(ours).error();
  Text here(*std::move(ours));
  Text there(right_state_);
  auto found = options_.difference(here, there);
  if (found && found->empty()) {
    return std::string("the rows are the same: the digest was kept wrongly\n");
  }
  return found;
}

std::string DigestWatch::write_difference(const std::string& difference) const {
  const std::string path =
      options_.directory + "/digest-mismatch-" + std::to_string(check_.at().value()) + ".txt";
  std::ofstream file(path, std::ios::trunc);
  file << "The state of " << options_.replica << " " << log_.self().value() << " at log position "
       << check_.at().value() << " is not that of the other " << options_.replica
       << "s. The first difference:\n\n"
       << difference;
  file.flush();
  return file ? path : "(it could not be written)";
}

void DigestWatch::stop(const std::string& difference) {
  const std::string path = write_difference(difference);
  const std::string first = difference.substr(0, difference.find('\n'));
  replog::stop_for_good(
      log_, Error{Errc::corrupt, "this " + options_.replica + "'s state at position " +
                                     std::to_string(check_.at().value()) +
                                     " is not that of the other " + options_.replica +
                                     "s; first difference: " + first + "; see " + path +
                                     ". Keep its directory for those who look into it, remove the "
                                     "member, and add a new one with an empty directory"});
}

Metrics DigestWatch::metrics() const {
  return {counter("cluster_registry_digest_checks_total",
                  "Positions at which states were compared.", checks_),
          counter("cluster_registry_digest_agreed_total", "Of these: all replicas had the same.",
                  agreed_),
          counter("cluster_registry_digest_differences_total", "Reports of a state that differs.",
                  differences_)};
}

}  // namespace cluster::registry
