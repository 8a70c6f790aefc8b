#include "agentlib/images/image/skopeo.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>

#include "agentlib/container/remove_tree.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* image_policy_path = "/etc/containers/policy.json";
constexpr std::size_t message_size_max = 64 << 10;
constexpr std::size_t document_size_max = 8 << 20;  // Limits manifests and configurations.
constexpr Duration layer_patience_min = std::chrono::seconds(2);

constexpr const char* blocked_answer =
    "connect: operation not permitted";  // See connect_filter.hpp.

// Registries answer in many words for the same few reasons.
Errc kind_of_answer(std::string answer) {
  answer = lower_case(answer);
  auto says = [&](std::initializer_list<const char*> texts) {
    return std::any_of(texts.begin(), texts.end(),
                       [&](const char* text) { return answer.find(text) != std::string::npos; });
  };
  // A cached image must not replace a rejected one, as it does after errors of the registry.
  if (says({"image rejected", "rejected by policy", "trust policy", "signature was required"}))
    return Errc::invalid_argument;
  if (says({blocked_answer})) return Errc::invalid_argument;
  if (says({"toomanyrequests", "too many requests", "timeout", "connection refused", "no such host",
            "connection reset", "no route", "unreachable", "unexpected eof", "status 5",
            "service unavailable", "bad gateway", "x509", "tls:"})) {
    return Errc::unreachable;
  }
  if (says({"no space left"})) return Errc::disk_full;
  if (says({"unauthorized", "authentication required", "denied", "forbidden"})) {
    return Errc::permission;
  }
  if (says({"manifest unknown", "name unknown", "not known to registry", "not found",
            "no descriptor found", "no such file", "no image found", "does not exist"})) {
    return Errc::not_found;
  }
  if (says({"corrupted", "invalid", "does not match", "unsupported manifest", "parsing"})) {
    return Errc::corrupt;
  }
  return Errc::unreachable;
}

Error abandoned_pull() { return {Errc::cancelled, "the pull was cancelled"}; }

// A policy that cannot be read still counts, and then rejects every image.
bool has_image_policy() { return ::access(image_policy_path, F_OK) == 0; }

Error error_of_skopeo(const std::string& answer) {
  const std::size_t message = answer.find("msg=");  // The time and the log level come first.
  return {kind_of_answer(answer), message == answer.npos ? answer : answer.substr(message + 4)};
}

SubprocessOptions skopeo_command(const SkopeoOptions& options, const std::string& temporary,
                                 const std::vector<std::string>& command) {
  std::vector<std::string> arguments = {"skopeo", "--tmpdir", temporary};
  // The operator's rules about signatures apply if there are any.
  if (!has_image_policy()) arguments.push_back("--insecure-policy");
  arguments.insert(arguments.end(), command.begin(), command.end());
  if (!options.auth_file.empty()) {
    arguments.insert(arguments.end(), {"--authfile", options.auth_file});
  }
  if (options.may_lack_tls)
    arguments.push_back(command.front() == "copy" ? "--src-tls-verify=false"
                                                  : "--tls-verify=false");
  // Without these it would use the credentials and settings of the agent's user.
  return {.arguments = std::move(arguments),
          .environment = {{"HOME", options.directory},
                          {"XDG_RUNTIME_DIR", options.directory},
                          {"TMPDIR", temporary}},
          .blocked_ranges = options.blocked_ranges};
}

Result<std::string> read_image_document(int pipe, const std::stop_token& cancel) {
  std::string text;
  std::vector<char> buffer(64 << 10);
  const ByteSource source = read_from(pipe);
  for (;;) {
    auto count = source(buffer.data(), buffer.size(), cancel);
    if (!count) return std::move(count).error();
    if (*count == 0) return text;
    text.append(buffer.data(), *count);
    if (text.size() > document_size_max) {
      return Error{Errc::corrupt, "the image's manifest or configuration is larger than 8 MB"};
    }
  }
}

bool stays_silent(int pipe, Duration time, const std::stop_token& cancel) {
  constexpr int interval_ms = 100;
  pollfd ready{.fd = pipe, .events = POLLIN, .revents = 0};
  for (; time > Duration(); time -= std::chrono::milliseconds(interval_ms)) {
    if (cancel.stop_requested() || ::poll(&ready, 1, interval_ms) > 0) return false;
  }
  return true;
}

Result<std::string> skopeo_output(const SkopeoOptions& options,
                                  const std::vector<std::string>& command,
                                  const std::stop_token& cancel) {
  auto process = Subprocess::start(skopeo_command(options, options.directory, command));
  if (!process) return std::move(process).error();
  auto text = read_image_document((*process)->output(), cancel);
  if (!text) return text;
  if (auto ended = (*process)->finish(); !ended) return error_of_skopeo(ended.error().context);
  return text;
}

// `skopeo copy` applies the policy before it copies the first layer, so it is killed at that point.
// If a version reports its progress in other words, the copy completes and its exit code decides.
Result<void> begin_image_copy(const SkopeoOptions& options, const ImageName& name,
                              const std::string& temporary, const std::stop_token& cancel) {
  auto process = Subprocess::start(
      skopeo_command(options, temporary, {"copy", to_string(name), "dir:" + temporary + "/copy"}));
  if (!process) return std::move(process).error();
  const ByteSource source = read_from((*process)->output());
  for (std::string progress = "\n"; progress.find("\nCopying blob ") == progress.npos;) {
    char buffer[256];
    const auto count = source(buffer, sizeof buffer, cancel);
    if (!count) return count.error();
    if (*count == 0) {
      const auto ended = (*process)->finish();
      return ended ? ended : error_of_skopeo(ended.error().context);
    }
    progress.append(buffer, *count);
  }
  return {};
}

}  // namespace

Result<void> check_image_policy(const SkopeoOptions& options, const ImageName& name,
                                const std::stop_token& cancel) {
  if (!has_image_policy() || accepts_every_image(read_file(image_policy_path).value_or("")))
    return {};
  std::string temporary = options.directory + "/XXXXXX";
  if (::mkdtemp(temporary.data()) == nullptr) return system_error("create " + temporary, errno);
  const auto begun = begin_image_copy(options, name, temporary, cancel);
  remove_tree(temporary);
  if (begun || begun.error().code != Errc::invalid_argument) return begun;
  return Error{Errc::invalid_argument, std::string("the agent's policy ") + image_policy_path +
                                           " does not accept it: " + begun.error().context};
}

Result<std::string> inspect_digest(const SkopeoOptions& options, const ImageName& name,
                                   const std::stop_token& cancel) {
  auto manifest = skopeo_output(options, {"inspect", "--raw", to_string(name)}, cancel);
  if (!manifest) return manifest;
  return "sha256:" + sha256_hex(*manifest);
}

Result<std::string> inspect_config(const SkopeoOptions& options, const ImageName& name,
                                   const std::stop_token& cancel) {
  return skopeo_output(options, {"inspect", "--config", "--raw", to_string(name)}, cancel);
}

Result<std::shared_ptr<SkopeoImage>> SkopeoImage::open(const SkopeoOptions& options,
                                                       const ImageName& name,
                                                       const std::stop_token& cancel) {
  int sockets[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) != 0) {
    return system_error("make a socket", errno);
  }
  OwnedFile own(sockets[0]);
  OwnedFile other(sockets[1]);
  // Skopeo unpacks archives here. It is killed at the end, so it does not remove them.
  std::string temporary = options.directory + "/XXXXXX";
  if (::mkdtemp(temporary.data()) == nullptr) return system_error("create " + temporary, errno);
  SubprocessOptions command =
      skopeo_command(options, temporary, {"experimental-image-proxy", "--sockfd", "3"});
  command.socket = other.get();
  auto process = Subprocess::start(command);
  if (!process) {
    remove_tree(temporary);
    return std::move(process).error();
  }
  other.close();
  std::shared_ptr<SkopeoImage> image(new SkopeoImage(name, *std::move(process), std::move(own)),
                                     [temporary](SkopeoImage* one) {
                                       delete one;  // Ends skopeo.
                                       remove_tree(temporary);
                                     });
  if (auto read = image->read_all(options.auth_file, cancel); !read) return std::move(read).error();
  // The digest ties the check to the manifest that was read, even if a tag has moved since.
  ImageName exact = name;
  if (name.is_remote()) exact.digest = image->digest();
  if (auto accepted = check_image_policy(options, exact, cancel); !accepted)
    return accepted.error();
  return image;
}

Result<void> SkopeoImage::read_all(const std::string& auth_file, const std::stop_token& cancel) {
  auto ready = call("Initialize", {}, cancel);
  if (!ready) return std::move(ready).error();
  auto opened = call("OpenImage", {to_string(name_)}, cancel);
  if (!opened) {
    Error error = std::move(opened).error();
    if (error.code == Errc::permission) {
      error.context += auth_file.empty()
                           ? ". Check the name; a private image needs credentials: the secret "
                             "cluster/registry-auth, or `cluster agent --registry-auth FILE`"
                           : ". Check the name, and the credentials in " + auth_file;
    }
    return error;
  }
  image_ = opened->reply.number;
  auto manifest = read_text("GetManifest", &digest_, cancel);
  if (!manifest) return std::move(manifest).error();
  manifest_ = *std::move(manifest);
  if (!is_digest(digest_)) return explain("its manifest has no valid digest");
  auto config = read_text("GetFullConfig", nullptr, cancel);
  if (!config) return std::move(config).error();
  config_ = *std::move(config);
  return {};
}

// The end of a text shows only after `FinishPipe` was sent, and its reply comes after the end.
Result<std::string> SkopeoImage::read_text(const char* method, std::string* value,
                                           const std::stop_token& cancel) {
  auto answer = call(method, {image_}, cancel);
  if (!answer) return std::move(answer).error();
  if (value != nullptr) *value = answer->reply.text;
  std::lock_guard lock(mutex_);
  if (auto sent = send("FinishPipe", {std::uint64_t{answer->reply.pipe}}); !sent) {
    return std::move(sent).error();
  }
  auto text = read_image_document(answer->pipe.get(), cancel);
  if (!text) return text;
  auto finished = receive(cancel);
  if (!finished) return std::move(finished).error();
  return text;
}

Result<ByteSource> SkopeoImage::read_layer(const LayerBlob& layer, Duration silence_max,
                                           const std::stop_token& cancel) {
  auto answer = call("GetBlob", {image_, layer.digest, layer.size}, cancel);
  if (!answer) return std::move(answer).error();
  // Skopeo leaves the pipe open after a short blob or a failed read. A registry need not announce
  // the size, which is then 0.
  const std::uint64_t found = answer->reply.number;
  if (found < layer.size && (found > 0 || !name_.is_remote())) {
    return explain("the layer " + layer.digest + " has only " + std::to_string(found) + " of " +
                   std::to_string(layer.size) + " bytes; copy the image again");
  }
  auto pipe = std::make_shared<OwnedFile>(std::move(answer->pipe));
  return ByteSource([this, pipe, silence_max, id = std::uint64_t{answer->reply.pipe},
                     rest = layer.size, began = std::chrono::steady_clock::now()](
                        char* to, std::size_t size,
                        const std::stop_token& stop) mutable -> Result<std::size_t> {
    if (rest == 0) {
      if (!*pipe) return std::size_t{0};
      pipe->close();
      auto finished = call("FinishPipe", {id}, stop);  // Fails if the digest is wrong.
      if (!finished) return std::move(finished).error();
      return std::size_t{0};
    }
    if (!name_.is_remote() && stays_silent(pipe->get(), silence_max, stop))
      return explain("a layer cannot be read to its end; check the disk, and copy the image again");
    if (name_.is_remote() && silence_max > Duration()) {
      // A closed connection shows only as silence. The more a new request would have to repeat,
      // the longer it pays to wait.
      const auto spent = std::chrono::ceil<Duration>(std::chrono::steady_clock::now() - began);
      const Duration patience = std::min(std::max(spent, layer_patience_min), silence_max);
      if (stays_silent(pipe->get(), patience, stop))
        return Error{Errc::closed, "the download of a layer has stopped"};
    }
    auto count = read_from(pipe->get())(
        to, static_cast<std::size_t>(std::min<std::uint64_t>(size, rest)), stop);
    if (!count) return count;
    if (*count == 0 && is_abandoned_) return abandoned_pull();
    if (*count == 0) return explain("the connection ended in the middle of a layer");
    rest -= *count;
    return count;
  });
}

Result<SkopeoImage::Answer> SkopeoImage::call(const char* method, const Arguments& arguments,
                                              const std::stop_token& cancel) {
  std::lock_guard lock(mutex_);
  if (auto sent = send(method, arguments); !sent) return std::move(sent).error();
  return receive(cancel);
}

Result<void> SkopeoImage::send(const char* method, const Arguments& arguments) {
  if (is_abandoned_) return abandoned_pull();
  const std::string request = encode_skopeo_request(method, arguments);
  if (::send(socket_.get(), request.data(), request.size(), MSG_NOSIGNAL) < 0) {
    auto ended = process_->finish();
    return explain("skopeo ended" + (ended ? "" : ": " + ended.error().context));
  }
  return {};
}

Result<SkopeoImage::Answer> SkopeoImage::receive(const std::stop_token& cancel) {
  std::string text(message_size_max, '\0');
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
  iovec part{.iov_base = text.data(), .iov_len = text.size()};
  msghdr message{};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  for (;;) {
    if (cancel.stop_requested()) {
      is_abandoned_ = true;
      socket_.close();  // Skopeo ends.
      return abandoned_pull();
    }
    pollfd ready{.fd = socket_.get(), .events = POLLIN, .revents = 0};
    if (::poll(&ready, 1, 100) > 0) break;
  }
  const ssize_t size = ::recvmsg(socket_.get(), &message, MSG_CMSG_CLOEXEC);
  if (size <= 0) {
    auto ended = process_->finish();
    return explain("skopeo ended" + (ended ? "" : ": " + ended.error().context));
  }
  Answer answer;
  for (cmsghdr* at = CMSG_FIRSTHDR(&message); at != nullptr; at = CMSG_NXTHDR(&message, at)) {
    if (at->cmsg_level != SOL_SOCKET || at->cmsg_type != SCM_RIGHTS) continue;
    int file = -1;
    std::memcpy(&file, CMSG_DATA(at), sizeof file);
    answer.pipe = OwnedFile(file);
  }
  text.resize(static_cast<std::size_t>(size));
  auto reply = decode_skopeo_reply(text);
  if (!reply) return explain("skopeo's reply is not understood: " + text.substr(0, 200));
  if (!reply->error.empty()) return explain(reply->error);
  if (reply->pipe != 0 && !answer.pipe) return explain("skopeo sent no pipe");
  answer.reply = *std::move(reply);
  return answer;
}

Error SkopeoImage::explain(const std::string& answer) const {
  const Errc kind = kind_of_answer(answer);
  if (answer.find(blocked_answer) != answer.npos)
    return {kind, "the registry " + name_.host +
                      " leads to a blocked address (--blocked-range): " + answer};
  if (name_.is_remote()) return {kind, "the registry " + name_.host + " answered: " + answer};
  // A file that is there but cannot be read as an image will not get better elsewhere.
  return {kind == Errc::unreachable ? Errc::corrupt : kind, answer};
}

}  // namespace cluster::agentlib
