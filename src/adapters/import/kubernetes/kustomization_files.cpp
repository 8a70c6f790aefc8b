#include "adapters/import/kubernetes/kustomization_files.hpp"

#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_fields.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr std::array<std::string_view, 3> kustomization_names{"kustomization.yaml",
                                                              "kustomization.yml", "Kustomization"};
constexpr std::size_t further_files_max = 10'000;  // Symbolic links may lead in circles.

// It is empty or ends in a slash.
std::string folder_part(const std::string& path) { return path.substr(0, path.rfind('/') + 1); }

// Resolves `path` against the folder of `file`, and removes "." and "..".
std::string path_beside(const std::string& file, const std::string& path) {
  const std::string whole = path.starts_with('/') ? path : folder_part(file) + path;
  std::vector<std::string> steps;
  for (std::string& step : split<std::string>(whole, "/")) {
    if (step == ".." && !steps.empty() && steps.back() != "..") {
      steps.pop_back();
    } else if (!step.empty() && step != ".") {
      steps.push_back(std::move(step));
    }
  }
  return fmt::format("{}{}", whole.starts_with('/') && !steps.empty() ? "/" : "",
                     fmt::join(steps, "/"));
}

// It is the same for all spellings of the file's name.
std::string location_of(const InputFile& file) {
  if (file.directory.empty()) return path_beside("", file.name);
  return path_beside(file.directory + "/", file.name.substr(file.name.rfind('/') + 1));
}

bool is_in_folder_of(const InputFile& file, const InputFile& other) {
  return location_of(file).starts_with(folder_part(location_of(other)));
}

// Holds the direct and indirect references of a kustomization. Files are given by their locations.
struct Listing {
  std::set<std::string> files{};
  std::set<std::string> mentioned{};    // Any of its texts, taken as a path: patches, for example.
  std::vector<Remark> unresolved{};     // These matter only without Kustomize.
  std::deque<const InputFile*> open{};  // Kustomizations whose lists have yet to be read.

  void add(const InputFile& file) {
    if (files.insert(location_of(file)).second && has_kustomization_name(file.name))
      open.push_back(&file);
  }

  void mention(const InputFile& from, const Json& value) {
    if (value.is_structured()) {
      for (const Json& part : value) mention(from, part);
    } else if (value.is_string()) {
      const std::string text = value.get<std::string>();  // Generators have KEY=PATH.
      mentioned.insert(path_beside(location_of(from), text.substr(text.find('=') + 1)));
    }
  }
};

class KustomizedFiles {
 public:
  KustomizedFiles(const ImportRequest& request, Imported& result)
      : request_(request), result_(result) {}

  std::vector<InputFile> select() {
    const std::vector<const InputFile*> roots = find_roots();
    if (roots.empty()) return request_.files;
    for (const InputFile& file : request_.files) known_.emplace(location_of(file), &file);
    std::map<const InputFile*, Listing> listings;
    for (const InputFile* root : roots) listings[root] = listing_of(*root);
    for (const InputFile* root : roots) {
      const auto is_overlay = [&](const InputFile* other) {
        return listings[other].files.contains(location_of(*root)) &&
               !listings[root].files.contains(location_of(*other));
      };
      if (std::ranges::none_of(roots, is_overlay)) render(*root, listings[root]);
    }
    // The order stays, because the first namespace in the files names the project.
    std::vector<InputFile> files;
    std::map<std::string, std::vector<std::string>> left_out;  // By kustomization.
    for (const InputFile& file : request_.files) {
      if (rendered_.contains(&file)) files.push_back(std::move(rendered_.at(&file)));
      if (replaced_.contains(location_of(file))) continue;
      const auto root = std::ranges::find_if(
          roots, [&](const InputFile* one) { return is_in_folder_of(file, *one); });
      if (!file.is_found || root == roots.end() || listed_.contains(location_of(file))) {
        files.push_back(file);
      } else {
        left_out[(*root)->name].push_back(file.name);
      }
    }
    for (const auto& [root, names] : left_out) tell_left_out(root, names);
    for (const InputFile& file : further_) {
      if (listed_.contains(location_of(file))) files.push_back(file);
    }
    return files;
  }

 private:
  // A kustomization below another counts only if the outer one lists it.
  std::vector<const InputFile*> find_roots() const {
    std::vector<const InputFile*> all;
    for (const InputFile& file : request_.files) {
      if (has_kustomization_name(file.name)) all.push_back(&file);
    }
    std::vector<const InputFile*> roots;
    for (const InputFile* file : all) {
      const auto is_above = [&](const InputFile* other) {
        return is_in_folder_of(*file, *other) && !is_in_folder_of(*other, *file);
      };
      if (!file->is_found || std::ranges::none_of(all, is_above)) roots.push_back(file);
    }
    return roots;
  }

  Listing listing_of(const InputFile& root) {
    Listing listing;
    for (listing.add(root); !listing.open.empty(); listing.open.pop_front())
      follow(*listing.open.front(), listing);
    return listing;
  }

  void render(const InputFile& root, const Listing& listing) {
    if (replaced_.contains(location_of(root))) return;
    Result<std::string> manifests = Error{Errc::unsupported, "Kustomize is not available"};
    if (request_.kustomize) manifests = request_.kustomize(root.name);
    if (!manifests && manifests.error().code == Errc::unsupported) {
      listed_.insert(listing.files.begin(), listing.files.end());
      result_.remarks.insert(result_.remarks.end(), listing.unresolved.begin(),
                             listing.unresolved.end());
      return;
    }
    replaced_.insert(listing.files.begin(), listing.files.end());
    replaced_.insert(listing.mentioned.begin(), listing.mentioned.end());
    // A failure is an error and no loss, because nobody may accept an incomplete application.
    if (!manifests)
      return result_.errors.push_back({root.name, "1:1: " + manifests.error().context});
    for (const std::string& file : listing.files) {
      const auto [other, is_new] = rendered_by_.emplace(file, root.name);
      if (is_new || !root.is_found) continue;
      return result_.errors.push_back({root.name, "1:1: it has a base in common with " +
                                                      other->second +
                                                      "; name the overlay that you want"});
    }
    rendered_[&root] = {.name = root.name + " (rendered)",
                        .bytes = *std::move(manifests),
                        .directory = root.directory};
  }

  // The conversion of the file reports what is wrong with its contents.
  void follow(const InputFile& kustomization, Listing& listing) {
    const auto text = decode_text(kustomization.bytes);
    if (!text) return;
    const auto documents = read_yaml(*text);
    if (!documents) return;
    for (const Document& document : *documents) {
      listing.mention(kustomization, document.value);
      Findings reported_later;
      ObjectReader in(document.value, "", reported_later);
      for (const char* field : {"resources", "bases", "components"}) {
        in.each(field, [&](const Json& item, const std::string& at) {
          if (!item.is_string()) return;
          const std::string entry = item.get<std::string>();
          if (const InputFile* file = find_resource(kustomization, entry))
            return listing.add(*file);
          listing.unresolved.push_back(remark_of(
              {.document = &document, .file = kustomization.name},
              fatal_finding(at, "is " + entry +
                                    ", which is neither a readable file nor a folder with a "
                                    "kustomization.yaml; " +
                                    std::string(by_kustomize))));
        });
      }
    }
  }

  const InputFile* find_resource(const InputFile& from, const std::string& entry) {
    const InputFile* file = find_file(from, entry);
    for (const std::string_view name : kustomization_names) {
      if (file == nullptr) file = find_file(from, entry + "/" + std::string(name));
    }
    return file;
  }

  const InputFile* find_file(const InputFile& from, const std::string& path) {
    const std::string location = path_beside(location_of(from), path);
    if (const auto known = known_.find(location); known != known_.end()) return known->second;
    if (!request_.read_file || further_.size() == further_files_max) return nullptr;
    auto bytes = request_.read_file(from.name, path);
    if (!bytes) return nullptr;
    further_.push_back(
        {.name = path_beside(from.name, path),
         .bytes = *std::move(bytes),
         .directory = from.directory.empty() ? "" : location.substr(0, location.rfind('/')),
         .is_found = true});
    return known_[location] = &further_.back();
  }

  void tell_left_out(const std::string& root, const std::vector<std::string>& names) {
    constexpr std::size_t shown_max = 5;
    std::string what = "does not list " + names.front();
    for (std::size_t i = 1; i < std::min(names.size(), shown_max); ++i) what += ", " + names[i];
    if (names.size() > shown_max)
      what += " and " + std::to_string(names.size() - shown_max) + " more";
    result_.remarks.push_back({.file = root,
                               .place = "resources",
                               .what = what + "; only listed files are converted",
                               .is_loss = false});
  }

  const ImportRequest& request_;
  Imported& result_;
  std::map<std::string, const InputFile*> known_;
  std::set<std::string> listed_;    // These are converted as they are.
  std::set<std::string> replaced_;  // The output of Kustomize stands for these.
  std::map<std::string, std::string> rendered_by_;
  std::map<const InputFile*, InputFile> rendered_;
  std::deque<InputFile> further_;
};

}  // namespace

bool has_kustomization_name(std::string_view path) {
  return std::ranges::count(kustomization_names, path.substr(path.rfind('/') + 1)) > 0;
}

std::vector<InputFile> select_kustomized_files(const ImportRequest& request, Imported& result) {
  if (request.format != Format::unknown && request.format != Format::kubernetes)
    return request.files;
  return KustomizedFiles(request, result).select();
}

}  // namespace cluster::importing::kubernetes
