#include "agentlib/images/image/image_cache.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/decompressed.hpp"
#include "agentlib/files/host_file.hpp"
#include "agentlib/files/unpack.hpp"
#include "agentlib/images/built_images/image_replicas.hpp"
#include "agentlib/images/image/directory_layer.hpp"
#include "agentlib/images/image/registry_version.hpp"
#include "base/task/registry_secret.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t downloads_at_once = 3;  // For one image.
constexpr std::uint64_t progress_step = 1 << 20;

// Reading the check takes a request that registries count, so the build's history is asked first.
bool may_have_health_check(std::string_view config) {
  return config.find("HEALTHCHECK") != config.npos || config.find("\"created_by\"") == config.npos;
}

}  // namespace

// Adds up what the downloads of a pull have received. They may outlive the pull, if another image
// has the same layer.
struct ImageCache::PullProgress {
  std::mutex mutex;
  std::string name;
  RegistryWait wait;  // Set before the first download.
  std::uint64_t received = 0;
  std::uint64_t reported = 0;
  std::uint64_t total = 0;
  std::function<void(const std::string&)> report;  // Empty once the pull has ended.

  void add(std::uint64_t bytes) {
    std::lock_guard lock(mutex);
    received += bytes;
    if (!report || (received < reported + progress_step && received != total)) return;
    reported = received;  // After a retry, it can exceed the total.
    report("pulling " + name + ", " + std::to_string(std::min(received, total) >> 20) + " of " +
           std::to_string((total + (1 << 20) - 1) >> 20) + " MB");
  }
  void tell(const std::string& text) {
    std::lock_guard lock(mutex);
    if (report) report("pulling " + name + ": " + text);
  }
  void end() {
    std::lock_guard lock(mutex);
    report = nullptr;
  }
};

ImageCache::ImageCache(ImageCacheOptions options, Logger logger)
    : options_(std::move(options)),
      logger_(std::move(logger)),
      layers_(options_.directory),
      records_(options_.directory, layers_, options_.tag_age_max) {
  std::error_code ignored;
  fs::create_directories(options_.directory + "/skopeo", ignored);
  // Programs in images can have set-id bits. Only the owners of images reach them.
  if (::geteuid() == 0 && ::chown(options_.directory.c_str(), 0, options_.ids.outside) != 0) {
    logger_.warning("cannot set the group of the images", "directory", options_.directory);
  }
  ::chmod(options_.directory.c_str(), ::geteuid() == 0 ? 0710 : 0700);
}

Result<Image> ImageCache::get(const std::string& text, const PrepareCall& call,
                              std::string_view secret) {
  auto image = get_current(text, call, secret);
  if (image || call.cancel.stop_requested() || !has_subordinate_ids()) return image;
  // A pinned image that was unpacked with a single id must not need its source again.
  std::string digest = text.substr(text.rfind('@') + 1);
  if (!is_digest(digest)) return image;
  const ImageRecords records = records_for(text, secret);
  if (const auto name = parse_image_name(text, options_.registry); name && name->is_remote()) {
    if (const auto known = records.find_name(*name)) digest = known->digest;
  }
  if (auto earlier = records.load_any(digest)) return *std::move(earlier);
  return image;
}

Result<Image> ImageCache::get_current(const std::string& text, const PrepareCall& call,
                                      std::string_view secret) {
  if (text.starts_with(built_image_prefix)) return get_built(text, call, secret);
  const std::size_t at = text.rfind('@');
  const std::string digest = at == text.npos ? "" : text.substr(at + 1);
  if (!is_local_image(text) || !is_digest(digest)) return get_named(text, call, secret);
  if (auto image = records_for(text, secret).load(digest)) return *std::move(image);
  auto image = get_named(text.substr(0, at), call, secret);
  if (!image || image->digest == digest) return image;
  // Another agent may still have it.
  return Error{Errc::failed,
               "the image " + text.substr(0, at) + " has the digest " + image->digest +
                   " on this machine, not the pinned " + digest +
                   "; submit the batch or deploy the service again, or set pin_images = false"};
}

Result<Image> ImageCache::get_built(const std::string& text, const PrepareCall& call,
                                    std::string_view secret) {
  const auto built = parse_built_image(text);
  if (!built || !options_.built) {
    return Error{Errc::invalid_argument,
                 "the image " + text + " is unknown; use the name that `cluster build` prints"};
  }
  if (auto image = records_for(text, secret).load(built->digest)) return *std::move(image);
  return pulls_.run(text, call, [this, built, text](const PrepareCall& pulling) -> Result<Image> {
    pulling.on_progress("copying the image " + built->name);
    const auto layout = options_.built->fetch(*built, pulling.cancel);
    auto image = layout ? pull({.transport = "oci", .path = *layout}, built->name, {}, pulling)
                        : layout.error();
    if (image || pulling.cancel.stop_requested()) return image;
    options_.built->store->verify(*built);  // The next attempt fetches damaged blobs again.
    return Error{image.error().code, "cannot get the image " + text + ": " + image.error().context};
  });
}

Result<ImageName> ImageCache::checked_name(const std::string& text) const {
  auto name = parse_image_name(text, options_.registry);
  if (!name) return std::move(name).error();
  if (!name->is_remote()) {
    auto file = open_host_file(name->path, options_.host_paths);
    // Skopeo follows links in a layout, which may lead to files that the task may not have.
    for (const char* part : {"/index.json", "/blobs/sha256"}) {
      if (file && name->transport == "oci") {
        file = open_host_file(name->path + part, options_.host_paths);
      }
    }
    if (!file) return std::move(file).error();
  }
  return name;
}

Result<std::string> ImageCache::resolve(const std::string& text, const std::stop_token& cancel,
                                        std::string_view secret) {
  const auto name = checked_name(text);
  if (!name) return name.error();
  const auto login = registry_login_for(*name, secret, options_.auth_file, options_.registry);
  if (!login) return login.error();
  if (!name->is_remote()) {
    if (const auto known = records_.find_name(*name); known && known->is_fresh)
      return known->digest;
    const auto opened = SkopeoImage::open(skopeo_options(*name, *login), *name, cancel);
    return opened ? Result<std::string>((*opened)->digest()) : opened.error();
  }
  const RegistryWait wait{.host = name->host, .silence_max = options_.resolve_time_max};
  auto digest = watch_.run(wait, cancel, [&](const std::stop_token& stop) -> Result<std::string> {
    // Tasks pull a pinned image by its digest, to which the rules for its tag do not apply.
    const auto accepted = check_image_policy(skopeo_options(*name, *login), *name, stop);
    if (!accepted) return accepted.error();
    std::string published = ask_version(*name, access_to(*name, *login), stop);
    if (!published.empty()) return published;
    return inspect_digest(skopeo_options(*name, *login), *name, stop);
  });
  if (digest) watch_.note(name->host, "");
  if (digest || digest.error().code != Errc::unreachable) return digest;
  const ImageRecords records = records_for(text, secret);
  const auto known = records.find_name(*name);
  if (!known || !records.is_complete(known->digest)) return digest;
  // The code tells the leader that tasks would use the cache: see `digest_unchecked`.
  return Error{Errc::conflict, digest.error().context + "; the cached image may be outdated"};
}

Result<Image> ImageCache::get_named(const std::string& text, const PrepareCall& call,
                                    std::string_view secret) {
  const ImageRecords records = records_for(text, secret);
  auto name = checked_name(text);
  if (!name) return std::move(name).error();
  if (auto known = records.find_name(*name); known && known->is_fresh) {
    if (auto image = records.load(known->digest)) {
      // The age of a tag's record is the time since the registry was asked.
      const bool is_exact = !name->is_remote() || !name->digest.empty();
      if (is_exact) records.confirm_name(*name);
      return *std::move(image);
    }
  }
  // A batch pins a tag after its first pull. The later tasks must not need the registry for that.
  if (const std::size_t at = text.rfind('@'); name->is_remote() && !name->digest.empty()) {
    const auto tag = parse_image_name(text.substr(0, at), options_.registry);
    const auto known = tag ? records.find_name(*tag) : std::nullopt;
    if (known && known->published == name->digest) {
      if (auto image = records.load(known->digest)) {
        // The tag's record changes when the tag moves.
        static_cast<void>(records.save_name(
            *name,
            {.digest = known->digest, .manifest = {}, .config = {}, .published = name->digest}));
        return *std::move(image);
      }
    }
  }
  const auto login = registry_login_for(*name, secret, options_.auth_file, options_.registry);
  if (!login) return login.error();
  const ImageUser& user = login->user;
  const std::string kind{char('0' + int(user.finds)), user.has_cluster_logins ? '+' : '-'};
  return pulls_.run(kind + user.owner + to_string(*name), call,
                    [this, name = *name, text, login](const PrepareCall& pulling) {
                      return pull_or_cached(name, text, *login, pulling);
                    });
}

Result<Image> ImageCache::pull_or_cached(const ImageName& name, const std::string& shown,
                                         const RegistryLogin& login, const PrepareCall& call) {
  const ImageRecords records = records_.of(login.user);
  auto pulled = pull(name, shown, login, call);
  if (pulled) watch_.note(name.host, "");
  if (pulled || pulled.error().code == Errc::cancelled) return pulled;
  Error error = std::move(pulled).error();
  if (const auto at = error.context.find(login.auth_file);
      login.memory && at != std::string::npos) {
    error.context.replace(
        at, login.auth_file.size(),
        "the secret " + qualified_name(project_of_name(login.user.owner), rules::registry_secret) +
            (options_.auth_file.empty() ? "" : " and " + options_.auth_file));
  }
  const bool is_rejected = name.is_remote() && error.code == Errc::permission;
  const auto known =
      is_rejected || error.code == Errc::unreachable ? records.find_name(name) : std::nullopt;
  auto image = known ? records.load_any(known->digest) : std::nullopt;
  if (image && is_rejected && login.user.owner.empty())
    watch_.note(name.host, "rejects the agent's credentials");
  if (image && (!is_rejected || options_.cached_on_auth_error)) {
    logger_.warning("using an image that may be outdated", "image", shown, "why", error.context);
    return *std::move(image);
  }
  error.context = "cannot pull the image " + shown + ": " + error.context;
  if (image)
    error.context += ". `cluster agent --cached-images-on-auth-error` uses the cached image";
  return error;
}

Result<Image> ImageCache::pull(const ImageName& name, const std::string& shown,
                               const RegistryLogin& login, const PrepareCall& call) {
  const ImageRecords records = records_.of(login.user);
  call.on_progress("pulling " + shown);
  const auto known = records.find_name(name);
  const bool is_cached = known && records.is_complete(known->digest);
  auto progress = std::make_shared<PullProgress>();
  progress->name = shown;
  progress->report = call.on_progress;
  progress->wait = {.host = name.host,
                    .silence_max = is_cached ? options_.cached_silence_max : options_.silence_max,
                    .on_silence = [&own = *progress](const std::string& text) { own.tell(text); }};
  const auto asked = watch_.run(progress->wait, call.cancel, [&](const std::stop_token& stop) {
    return Result<std::string>(ask_version(name, access_to(name, login), stop));
  });
  if (!asked) return asked.error();
  const std::string& published = *asked;
  if (known && !published.empty() && known->published == published) {
    if (auto image = records.load(known->digest)) {
      // If the record cannot be written, the next task only asks again.
      static_cast<void>(records.save_name(
          name, {.digest = known->digest, .manifest = {}, .config = {}, .published = published}));
      return *std::move(image);
    }
  }
  // The cached image is known to be outdated, so the new one is worth a longer wait.
  if (is_cached && !published.empty()) progress->wait.silence_max *= 3;
  ImageName exact = name;  // The tag may move between the two requests.
  if (!published.empty()) exact.digest = published;
  auto opened = watch_.run(progress->wait, call.cancel, [&](const std::stop_token& stop) {
    const SkopeoOptions options = skopeo_options(name, login);
    // Rules and signatures may name the tag, and `open` checks only the digest.
    const bool has_tag = name.is_remote() && name.digest.empty();
    const auto accepted = has_tag ? check_image_policy(options, name, stop) : Result<void>();
    return accepted ? SkopeoImage::open(options, exact, stop) : accepted.error();
  });
  if (!opened) return std::move(opened).error();
  const std::shared_ptr<SkopeoImage> source = *std::move(opened);
  auto layers = decode_manifest(source->manifest());
  if (!layers) return std::move(layers).error();
  auto config = decode_image_config(source->config());
  if (!config) return std::move(config).error();

  std::vector<LayerStore::Hold> holds;
  auto fetched = fetch_layers(source, *layers, progress, holds, call);
  // A write can fail between two checks of the free space.
  if (!fetched && fetched.error().code == Errc::disk_full &&
      layers_.clean(LayerStore::Clock::now(), {.bytes_max = 0}) > 0) {
    fetched = fetch_layers(source, *layers, progress, holds, call);
  }
  progress->end();
  if (!fetched) return std::move(fetched).error();
  // A later task may need the check while the source is unavailable.
  if (may_have_health_check(source->config()) && !records.load_config(source->digest())) {
    if (exact.is_remote()) exact.digest = source->digest();
    static_cast<void>(fetch_config(exact, login, source->digest(), call.cancel));
  }
  auto saved = records.save(name, {.digest = source->digest(),
                                   .manifest = source->manifest(),
                                   .config = source->config(),
                                   .published = published});
  if (!saved) return std::move(saved).error();
  if (auto image = records.load(source->digest())) return *std::move(image);
  return Error{Errc::failed, "its files were removed by somebody else"};
}

Result<void> ImageCache::fetch_layers(const std::shared_ptr<SkopeoImage>& image,
                                      const std::vector<LayerBlob>& layers,
                                      const std::shared_ptr<PullProgress>& progress,
                                      std::vector<LayerStore::Hold>& holds,
                                      const PrepareCall& call) {
  std::vector<LayerBlob> missing;
  for (const LayerBlob& layer : layers) {
    if (std::find(missing.begin(), missing.end(), layer) != missing.end()) continue;
    if (auto held = layers_.hold(layer.digest)) {
      holds.push_back(std::move(held));
    } else {
      missing.push_back(layer);
      std::lock_guard lock(progress->mutex);
      progress->total += layer.size;
    }
  }
  if (missing.empty()) return {};
  pulls_count_ += 1;

  std::stop_source stop;
  const std::stop_callback link(call.cancel, [&] { stop.request_stop(); });
  std::mutex mutex;  // Guards everything below.
  std::size_t next = 0;
  std::optional<Error> problem;
  auto work = [&] {
    for (std::unique_lock lock(mutex); next < missing.size() && !problem;) {
      const LayerBlob& layer = missing[next++];
      lock.unlock();
      auto fetched = fetch_layer(image, layer, progress, stop.get_token());
      lock.lock();
      if (fetched) {
        holds.push_back(*std::move(fetched));
      } else if (!problem) {
        problem = std::move(fetched).error();
        lock.unlock();
        stop.request_stop();
        lock.lock();
      }
    }
  };
  {
    std::vector<std::jthread> workers;
    for (std::size_t i = 1; i < std::min(missing.size(), downloads_at_once); ++i) {
      workers.push_back(start_worker(work));
    }
    work();
  }
  return problem ? Result<void>(*problem) : Result<void>();
}

Result<LayerStore::Hold> ImageCache::fetch_layer(const std::shared_ptr<SkopeoImage>& image,
                                                 const LayerBlob& layer,
                                                 const std::shared_ptr<PullProgress>& progress,
                                                 const std::stop_token& cancel) {
  auto attempt = [this, image, layer, progress](const PrepareCall& call,
                                                Duration silence_max) -> Result<LayerStore::Hold> {
    if (auto held = layers_.hold(layer.digest)) return held;
    auto source = watch_.run(progress->wait, call.cancel, [&](const std::stop_token& stop) {
      return image->read_layer(layer, silence_max, stop);
    });
    if (!source) return std::move(source).error();
    auto count = [this, progress, read = *std::move(source)](
                     char* to, std::size_t size,
                     const std::stop_token& stop) -> Result<std::size_t> {
      auto bytes = watch_.run(progress->wait, stop,
                              [&](const std::stop_token& token) { return read(to, size, token); });
      if (bytes) progress->add(*bytes);
      return bytes;
    };
    auto opened = Decompressed::open(std::move(count), call.cancel);
    if (!opened) return std::move(opened).error();
    Decompressed& stream = **opened;
    return layers_.add(layer.digest, [&](const std::string& root) -> Result<std::uint64_t> {
      TarReader archive(
          [&](char* to, std::size_t size) { return stream.read(to, size, call.cancel); },
          TarEnd::maybe_unpadded);
      const UnpackOptions unpacking{.bytes_max = options_.bytes_max,
                                    .layer_ids = options_.ids,
                                    .look = [this] { return make_room(); }};
      auto unpacked = unpack(archive, root, unpacking);
      // If the data ended early, its source or decompression knows why.
      if (unpacked || unpacked.error().code == Errc::corrupt) {
        if (auto finished = stream.finish(call.cancel); !finished) {
          return std::move(finished).error();
        }
      }
      if (!unpacked) return std::move(unpacked).error();
      if (auto noted = write_implied(root, unpacked->implied); !noted) {
        return std::move(noted).error();
      }
      return unpacked->bytes;
    });
  };
  auto job = [this, attempt, progress](const PrepareCall& call) {
    if (progress->wait.host.empty()) return attempt(call, options_.silence_max);
    for (int retries = 2;; --retries) {
      // Only the watch ends the last attempt.
      auto held = attempt(call, retries > 0 ? progress->wait.silence_max / 2 : Duration());
      if (held || held.error().code != Errc::closed || retries == 0) return held;
    }
  };
  return layer_jobs_.run(layer.digest, PrepareCall{.cancel = cancel}, job);
}

Result<void> ImageCache::make_room() {
  const auto is_full = [this] { return options_.is_full && options_.is_full(); };
  const auto has_room = [&] { return !is_full() && !(options_.is_low && options_.is_low()); };
  if (has_room()) return {};
  layers_.clean(
      LayerStore::Clock::now(),
      {.bytes_max = options_.bytes_max, .age_max = options_.age_max, .has_room = has_room});
  if (!is_full()) return {};
  return Error{Errc::disk_full, "there is no room for it on the agent's disk"};
}

SkopeoOptions ImageCache::skopeo_options(const ImageName& name, const RegistryLogin& login) const {
  const RegistryAccess access = access_to(name, login);
  return {.directory = options_.directory + "/skopeo",
          .auth_file = access.auth_file,
          .may_lack_tls = access.may_lack_tls,
          .blocked_ranges = access.blocked_ranges};
}

RegistryAccess ImageCache::access_to(const ImageName& name, const RegistryLogin& login) const {
  const bool is_listed = std::ranges::count(options_.insecure_registries, name.host) > 0;
  RegistryAccess access{.auth_file = login.auth_file,
                        .may_lack_tls = is_listed || is_loopback(name.host)};
  if (!is_listed && !(options_.registry + "/").starts_with(name.host + "/"))
    access.blocked_ranges = options_.blocked_ranges;
  return access;
}

std::shared_ptr<const void> ImageCache::hold(const std::vector<std::string>& layers) {
  auto holds = std::make_shared<std::vector<LayerStore::Hold>>();
  for (const std::string& path : layers) holds->push_back(layers_.hold_path(path));
  return holds;
}

void ImageCache::clean(std::chrono::system_clock::time_point now,
                       const std::function<bool()>& has_room) {
  layers_.clean(
      now, {.bytes_max = options_.bytes_max, .age_max = options_.age_max, .has_room = has_room});
  records_.forget_incomplete(now, options_.age_max);
}

}  // namespace cluster::agentlib
