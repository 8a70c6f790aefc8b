#include "agentlib/files/tar_reader.hpp"

#include <algorithm>
#include <cerrno>
#include <clocale>
#include <string_view>
#include <utility>

#include "agentlib/files/libarchive.hpp"
#include "agentlib/files/tar_writer.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t tar_buffer_size = 64 << 10;
// libarchive keeps the whole map of a sparse file in memory.
constexpr std::uint64_t tar_headers_size_max = 4 << 20;

// libarchive converts the names of pax headers to the thread's locale, and normalizes them. In the
// C locale that fails for all but ASCII, and it keeps their bytes.
class ScopedCLocale {
 public:
  ScopedCLocale() = default;
  ScopedCLocale(const ScopedCLocale&) = delete;
  ScopedCLocale& operator=(const ScopedCLocale&) = delete;
  ~ScopedCLocale() { ::freelocale(::uselocale(previous_)); }

 private:
  const locale_t previous_ = ::uselocale(::newlocale(LC_ALL_MASK, "C", nullptr));
};

std::string text_or_empty(const char* text) { return text == nullptr ? "" : text; }

// Other warnings mean that libarchive has ignored a header that matters.
bool is_harmless_tar_warning(std::string_view text) {
  return text.find("can't be converted") != text.npos || text.find("SCHILY.acl.") != text.npos;
}

TarKind tar_kind_of(const Libarchive& library, archive_entry* header) {
  if (library.entry_hardlink(header) != nullptr) return TarKind::hard_link;
  switch (library.entry_mode(header) & AE_IFMT) {
    case AE_IFLNK: return TarKind::symbolic_link;
    case AE_IFDIR: return TarKind::directory;
    case AE_IFIFO: return TarKind::fifo;
    case AE_IFCHR: return library.entry_rdev(header) == 0 ? TarKind::whiteout : TarKind::device;
    case AE_IFBLK: return TarKind::device;
    default: return TarKind::file;
  }
}

TarEntry tar_entry_of(const Libarchive& library, archive_entry* header) {
  TarEntry entry{.kind = tar_kind_of(library, header),
                 .path = text_or_empty(library.entry_pathname(header)),
                 .mode = library.entry_mode(header) & 07777,
                 .user = static_cast<std::uint64_t>(library.entry_uid(header)),
                 .group = static_cast<std::uint64_t>(library.entry_gid(header)),
                 .modified = library.entry_mtime(header)};
  entry.link = text_or_empty(entry.kind == TarKind::hard_link ? library.entry_hardlink(header)
                                                              : library.entry_symlink(header));
  if (entry.kind == TarKind::file && entry.path.ends_with('/')) entry.kind = TarKind::directory;
  if (entry.kind == TarKind::file)
    entry.size = static_cast<std::uint64_t>(library.entry_size(header));
  const char* key = nullptr;
  const void* data = nullptr;
  std::size_t size = 0;
  library.entry_xattr_reset(header);
  while (library.entry_xattr_next(header, &key, &data, &size) == ARCHIVE_OK) {
    const std::string_view name(key);
    const std::string_view value(static_cast<const char*>(data), size);
    if (name == "security.capability") entry.capabilities = value;
    if (name.starts_with("user.")) entry.user_attributes.emplace(name, value);
    if (name.ends_with(".overlay.opaque") && value == "y") entry.is_opaque = true;
  }
  return entry;
}

}  // namespace

class TarReader::Parser {
 public:
  Parser(Read source, TarEnd end) : source_(std::move(source)), end_(end) {}
  Parser(const Parser&) = delete;
  Parser& operator=(const Parser&) = delete;
  ~Parser() {
    if (archive_ != nullptr) library_->read_free(archive_);
  }

  Result<std::optional<TarEntry>> next() {
    if (!library_) return library_.error();
    while (has_more_data_ && !error_) {
      position_ += std::exchange(hole_, 0) + std::exchange(data_, {}).size();
      fetch();
    }
    position_ = hole_ = 0;
    if (error_) return *error_;
    if (has_ended_) return std::optional<TarEntry>();
    const ScopedCLocale locale;
    if (archive_ == nullptr && !open()) return fail(message());
    return read_header();
  }

  Result<std::size_t> read(char* to, std::size_t size) {
    fetch();
    if (error_) return *error_;
    std::size_t count = 0;
    if (hole_ > 0) {
      count = std::min<std::uint64_t>(size, hole_);
      std::fill_n(to, count, '\0');
      hole_ -= count;
    } else {
      count = data_.copy(to, size);
      data_.remove_prefix(count);
    }
    position_ += count;
    return count;
  }

  Result<std::uint64_t> skip_hole() {
    fetch();
    if (error_) return *error_;
    position_ += hole_;
    return std::exchange(hole_, 0);
  }

 private:
  // No other format and no decompression is enabled.
  bool open() {
    archive_ = library_->read_new();
    supplied_ = 0;
    archive_entry* primer = nullptr;
    return archive_ != nullptr &&
           library_->read_set_format(archive_, ARCHIVE_FORMAT_TAR) == ARCHIVE_OK &&
           library_->read_open(archive_, this, nullptr, on_read, nullptr) == ARCHIVE_OK &&
           library_->read_next_header(archive_, &primer) == ARCHIVE_OK;
  }

  static la_ssize_t on_read(archive*, void* self, const void** data) {
    return static_cast<Parser*>(self)->supply(data);
  }

  la_ssize_t supply(const void** data) {
    if (supplied_ == 0) {
      *data = primer_.data();
      supplied_ = primer_.size();
      return static_cast<la_ssize_t>(supplied_);
    }
    if (supplied_ > supplied_max_) {
      fail("the headers of a file are larger than 4 MB");
      return -1;
    }
    if (!std::exchange(repeats_input_, false)) {
      const auto count = source_(buffer_.data(), buffer_.size());
      if (!count) {
        error_ = count.error();
        return -1;
      }
      input_ = {buffer_.data(), *count};
    }
    *data = input_.data();
    supplied_ += input_.size();
    return static_cast<la_ssize_t>(input_.size());
  }

  Result<std::optional<TarEntry>> read_header() {
    archive_entry* header = nullptr;
    supplied_max_ = supplied_ + tar_headers_size_max;
    errno = 0;  // libarchive looks for ENOMEM after a failed conversion.
    const int status = library_->read_next_header(archive_, &header);
    supplied_max_ = UINT64_MAX;
    if (error_) return *error_;
    has_ended_ = status == ARCHIVE_EOF;
    if (has_ended_) return std::optional<TarEntry>();
    if (status != ARCHIVE_OK && (status != ARCHIVE_WARN || !is_harmless_tar_warning(message())))
      return fail(message());
    if (library_->entry_size(header) < 0) return fail("a file has a negative size");
    size_ = static_cast<std::uint64_t>(library_->entry_size(header));
    TarEntry entry = tar_entry_of(*library_, header);
    has_more_data_ = true;
    if (entry.kind == TarKind::hard_link && size_ > 0) restart_after_header();
    return std::optional(std::move(entry));
  }

  // Some tools give a hard link the size of its target. Docker ignores that size, but in a pax
  // archive libarchive would take the following entries for the link's contents.
  void restart_after_header() {
    const auto consumed = static_cast<std::uint64_t>(library_->filter_bytes(archive_, 0));
    input_.remove_prefix(input_.size() -
                         std::min<std::uint64_t>(input_.size(), supplied_ - consumed));
    repeats_input_ = !input_.empty();
    has_more_data_ = false;
    library_->read_free(std::exchange(archive_, nullptr));
  }

  // Gets the next hole and data of the entry, if the previous ones are used up.
  void fetch() {
    while (has_more_data_ && !error_ && hole_ == 0 && data_.empty()) {
      const void* data = nullptr;
      std::size_t size = 0;
      la_int64_t offset = 0;
      const int status = library_->read_data_block(archive_, &data, &size, &offset);
      const auto first = static_cast<std::uint64_t>(offset);
      has_more_data_ = status == ARCHIVE_OK;
      if (status == ARCHIVE_EOF) {
        hole_ = size_ - position_;
      } else if (status != ARCHIVE_OK) {
        has_ended_ = end_ == TarEnd::maybe_unpadded && input_.empty() && position_ == size_;
        if (!has_ended_) fail(message());
      } else if (first < position_ || first > size_ || size > size_ - first) {
        fail("the parts of a sparse file overlap, or exceed its size");
      } else {
        hole_ = first - position_;
        data_ = {static_cast<const char*>(data), size};
      }
    }
  }

  std::string message() const {
    if (archive_ == nullptr) return "there is no memory to read it";
    const char* const text = library_->error_string(archive_);
    if (input_.empty()) return "it is cut off";
    return text == nullptr ? "a header is invalid" : text;
  }

  // The first error stays.
  const Error& fail(const std::string& why) {
    if (!error_) error_ = Error{Errc::corrupt, "it is no valid tar archive: " + why};
    return *error_;
  }

  const Result<Libarchive> library_ = Libarchive::load();
  const Read source_;
  const TarEnd end_;
  archive* archive_ = nullptr;
  std::optional<Error> error_;
  bool has_ended_ = false;

  // libarchive 3.6 loses the target of its first link if only an extended header has it, which is
  // how Go writes a target without ASCII characters. So this link precedes the archive.
  const std::string primer_ = tar_header('2', {.path = "a", .link = "b"});
  std::string buffer_ = std::string(tar_buffer_size, '\0');
  std::string_view input_;  // libarchive got this part of `buffer_` last; empty at the end.
  bool repeats_input_ = false;
  std::uint64_t supplied_ = 0;  // `archive_` has got so many bytes.
  std::uint64_t supplied_max_ = UINT64_MAX;

  // The current entry continues at `position_` with `hole_` zeros, and then `data_`.
  std::uint64_t size_ = 0;
  std::uint64_t position_ = 0;
  std::uint64_t hole_ = 0;
  std::string_view data_;
  bool has_more_data_ = false;
};

TarReader::TarReader(Read read, TarEnd end)
    : parser_(std::make_unique<Parser>(std::move(read), end)) {}
TarReader::~TarReader() = default;

Result<std::optional<TarEntry>> TarReader::next() { return parser_->next(); }
Result<std::size_t> TarReader::read(char* to, std::size_t size) { return parser_->read(to, size); }
Result<std::uint64_t> TarReader::skip_hole() { return parser_->skip_hole(); }

}  // namespace cluster::agentlib
