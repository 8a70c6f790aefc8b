// Reads certificates from files, and reads them again when the files have changed.
#include <sys/stat.h>

#include <array>
#include <mutex>

#include "cluster/tls.hpp"
#include "runtime/net/text_file.hpp"

namespace cluster {
namespace {

// Identifies a version of a file.
struct Stamp {
  ino_t file = 0;
  off_t size = 0;
  std::int64_t seconds = 0;
  std::int64_t nanoseconds = 0;

  friend bool operator==(const Stamp&, const Stamp&) = default;
};

Stamp stamp_of(const struct stat& state) {
  return {.file = state.st_ino,
          .size = state.st_size,
          .seconds = state.st_mtim.tv_sec,
          .nanoseconds = state.st_mtim.tv_nsec};
}

class FileSource final : public CertificateSource {
 public:
  explicit FileSource(CertificateFiles files) : files_(std::move(files)) {}

  Result<std::shared_ptr<const Certificates>> certificates() override {
    std::lock_guard lock(mutex_);
    const bool is_anonymous = files_.chain.empty() && files_.key.empty();
    const std::size_t first = is_anonymous ? 2 : 0;
    std::array<Stamp, 3> stamps;
    for (std::size_t i = first; i < 3; ++i) {
      struct stat state {};
      if (::stat(path(i).c_str(), &state) != 0) return net::cannot_read(path(i));
      stamps[i] = stamp_of(state);
    }
    if (last_ && stamps == stamps_) return last_;
    std::array<std::string, 3> texts;
    for (std::size_t i = first; i < 3; ++i) {
      auto text = net::read_file(path(i));
      if (!text) return std::move(text).error();
      texts[i] = *std::move(text);
    }
    stamps_ = stamps;
    last_ = std::make_shared<const Certificates>(Certificates{
        .chain = texts[0], .key = texts[1], .authorities = texts[2], .is_anonymous = is_anonymous});
    return last_;
  }

 private:
  const std::string& path(std::size_t i) const {
    return i == 0 ? files_.chain : i == 1 ? files_.key : files_.authorities;
  }

  const CertificateFiles files_;
  std::mutex mutex_;  // Several runtimes may share a source.
  std::array<Stamp, 3> stamps_;
  std::shared_ptr<const Certificates> last_;
};

}  // namespace

std::shared_ptr<CertificateSource> certificate_files(CertificateFiles files) {
  return std::make_shared<FileSource>(std::move(files));
}

}  // namespace cluster
