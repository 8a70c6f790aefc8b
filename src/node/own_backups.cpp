#include "node/own_backups.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <utility>

#include "api/rules/backup_support.hpp"
#include "base/files/volume_names.hpp"
#include "base/metrics/metrics.hpp"
#include "cluster/text.hpp"
#include "master/authority/secrets_keys.hpp"
#include "master/replica/driver.hpp"
#include "replog/open.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/disk_error.hpp"

namespace cluster::node {
namespace {

constexpr std::chrono::hours own_backup_interval(6);
constexpr std::uint32_t own_backups_max = 8;
constexpr std::uint64_t disk_to_own_backups_ratio = 20;
constexpr Duration first_own_backup_delay = std::chrono::seconds(30);
constexpr Duration own_backup_retry_min = std::chrono::seconds(5);
constexpr Duration own_backup_retry_max = std::chrono::minutes(5);
constexpr const char* own_backup_prefix = "auto-";

std::string own_backups_in(const std::string& directory) {
  std::error_code ignored;
  return (std::filesystem::absolute(directory, ignored) / "backups").lexically_normal();
}

std::vector<OwnBackup> own_files_in(const std::string& directory, std::string_view suffix) {
  std::vector<OwnBackup> files;
  std::error_code code;
  for (std::filesystem::directory_iterator at(own_backups_in(directory), code), end;
       !code && at != end; at.increment(code)) {
    const std::string name = at->path().filename();
    struct stat facts {};
    if (!name.starts_with(own_backup_prefix) || !name.ends_with(suffix) ||
        ::lstat(at->path().c_str(), &facts) != 0 || !S_ISREG(facts.st_mode))
      continue;
    files.push_back({.path = at->path(),
                     .bytes = static_cast<std::uint64_t>(facts.st_size),
                     .written_at = WallTime(std::chrono::seconds(facts.st_mtime))});
  }
  return files;
}

// Creates the folder, closes it to other accounts, and removes what interrupted attempts have left.
Result<void> prepare_own_backups(const std::string& directory) {
  const std::string folder = own_backups_in(directory);
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST)
    return replog::disk_error("make " + folder, errno);
  if (::chmod(folder.c_str(), 0700) != 0) return replog::disk_error("close " + folder, errno);
  std::error_code ignored;
  for (const OwnBackup& draft : own_files_in(directory, ".backup.writing"))
    std::filesystem::remove(draft.path, ignored);
  return replog::sync_parent_of(folder);
}

// Returns the newest backup, which always stays.
Result<OwnBackup> trim_own_backups(const std::string& directory, const std::string& newest,
                                   WallTime now) {
  std::vector<OwnBackup> all = list_own_backups(directory, now);
  const auto first = std::ranges::find(all, newest, &OwnBackup::path);
  if (first == all.end()) return Error{Errc::not_found, newest + " has disappeared"};
  std::rotate(all.begin(), first, first + 1);
  std::error_code code;
  const std::uint64_t bytes_max =
      std::filesystem::space(newest, code).capacity / disk_to_own_backups_ratio;
  std::uint64_t bytes = all.front().bytes;
  for (std::size_t i = 1; i < all.size(); ++i) {
    bytes += all[i].bytes;
    if (i < own_backups_max && bytes <= bytes_max) continue;
    std::filesystem::remove(all[i].path, code);
    if (code) return replog::disk_error("remove " + all[i].path, code.value());
  }
  return all.front();
}

}  // namespace

// A file that is dated in the future has an unknown age, and counts as old.
std::vector<OwnBackup> list_own_backups(const std::string& directory, WallTime now) {
  std::vector<OwnBackup> all = own_files_in(directory, ".backup");
  std::ranges::sort(all, std::greater(), [now](const OwnBackup& one) {
    return std::pair(one.written_at <= now, one.written_at);
  });
  return all;
}

OwnBackups::OwnBackups(MasterSurroundings& surroundings, const std::string& directory,
                       const std::vector<OwnBackup>& found)
    : surroundings_(surroundings),
      parts_(surroundings.parts()),
      logger_(parts_.host.logger().with_part("backups")),
      directory_(std::filesystem::path(own_backups_in(directory)).parent_path()),
      alarm_(parts_.host.make_alarm([this] { begin(); })) {
  // Backups from before a recovery have another cluster id, and do not count.
  const std::string own = "/" + (own_backup_prefix + to_hex(replog::cluster_of(parts_.log))) + "-";
  const WallTime now = parts_.host.wall_now();
  const auto latest = std::ranges::find_if(found, [&](const OwnBackup& one) {
    return one.path.find(own) != std::string::npos && one.written_at <= now;
  });
  if (latest == found.end()) {
    plan(first_own_backup_delay);
    return;
  }
  latest_ = *latest;
  plan(std::max<Duration>(latest->written_at + own_backup_interval - now, Duration::zero()));
}

bool OwnBackups::is_replaced() const {
  return parts_.registry.state().documents().get(operators::backup_schedule_document) != nullptr;
}

bool OwnBackups::keeps_state() const {
  return std::ranges::any_of(parts_.log.members().members, [this](const MemberInfo& member) {
    return member.id == parts_.log.self() && member.role != MemberRole::witness;
  });
}

template <class Work, class Done>
void OwnBackups::compute(Work work, Done done) {
  const auto result = std::make_shared<std::optional<decltype(work())>>();
  surroundings_.compute([result, work] { *result = work(); },
                        lifeline_.guard([result, done] { done(**result); }));
}

void OwnBackups::begin() {
  if (is_replaced() || !keeps_state()) return plan(first_own_backup_delay);
  if (!parts_.log.health().is_ready) return plan(std::chrono::seconds(1));
  compute([directory = directory_] { return prepare_own_backups(directory); },
          [this](const Result<void>& prepared) { prepared ? write() : fail(prepared.error()); });
}

void OwnBackups::write() {
  const auto now = std::chrono::floor<std::chrono::seconds>(parts_.host.wall_now());
  const std::string path = own_backups_in(directory_) + "/" + own_backup_prefix +
                           to_hex(replog::cluster_of(parts_.log)) + "-" +
                           agentlib::time_in_names(now.time_since_epoch().count()) + ".backup";
  parts_.log.backup(path).then(lifeline_.guard([this, path](const Result<Position>& written) {
    if (written) return remove_expired(path);
    const Errc code = written.error().code;
    // The loss of the leader is no fault of the backups.
    if (code == Errc::no_leader || code == Errc::timed_out) return plan(own_backup_retry_min);
    fail(written.error());
  }));
}

void OwnBackups::remove_expired(const std::string& newest) {
  compute([directory = directory_, newest,
           now = parts_.host.wall_now()] { return trim_own_backups(directory, newest, now); },
          [this](const Result<OwnBackup>& kept) {
            attempted_at_ = parts_.host.now();
            retry_pause_ = {};
            problem_.clear();
            // Another attempt would only add a file.
            plan(own_backup_interval);
            if (!kept) {
              problem_ = kept.error().context;
              return logger_.error("cannot remove old backups", "why", problem_);
            }
            latest_ = *kept;
            secrets_keys_ = operators::secrets_keys_of(parts_.registry.state());
            logger_.info("wrote a backup", "file", kept->path, "needs_secrets_key",
                         !secrets_keys_->empty());
          });
}

void OwnBackups::fail(const Error& why) {
  attempted_at_ = parts_.host.now();
  problem_ = why.context;
  logger_.error("a backup has failed", "why", problem_);
  retry_pause_ = std::clamp(2 * retry_pause_, own_backup_retry_min, own_backup_retry_max);
  plan(retry_pause_);
}

void OwnBackups::plan(Duration delay) {
  due_ = parts_.host.now() + delay;
  alarm_->set(due_);
}

WallTime OwnBackups::wall_time_of(Time time) const {
  const auto since_zero = [](Time at) {
    return std::chrono::floor<WallTime::duration>(at - Time());
  };
  const WallTime zero = parts_.host.wall_now() - since_zero(parts_.host.now());
  if (std::chrono::abs(zero - clock_zero_) > std::chrono::seconds(10)) clock_zero_ = zero;
  return clock_zero_ + since_zero(time);
}

std::optional<BackupSchedule> OwnBackups::schedule() const {
  if (is_replaced()) return std::nullopt;
  BackupSchedule shown{
      .place = own_backups_in(directory_),
      .settings = {.schedule = "@every " + std::to_string(own_backup_interval.count()) + "h",
                   .keep = own_backups_max},
      .next_at = wall_time_of(due_),
      .attempted_at = attempted_at_ ? wall_time_of(*attempted_at_) : WallTime(),
      .problem = problem_};
  if (!latest_) return shown;
  shown.written_at = latest_->written_at;
  shown.file = latest_->path;
  shown.bytes = latest_->bytes;
  shown.master = parts_.log.self().value();
  shown.secrets_keys =
      secrets_keys_ ? *secrets_keys_ : operators::secrets_keys_of(parts_.registry.state());
  return shown;
}

Metrics OwnBackups::metrics() const {
  if (is_replaced()) return {};
  return operators::backup_metrics(!problem_.empty(), latest_ ? latest_->written_at : WallTime());
}

}  // namespace cluster::node
