// Builds the images of an application. A name that one of its builds provides never reaches a
// registry, whether a job or another Dockerfile uses it.
#include <algorithm>
#include <utility>
#include <vector>

#include "api/images/dockerfile.hpp"
#include "api/images/image_name.hpp"
#include "base/reasons/statement.hpp"
#include "client/applications/application_run.hpp"
#include "client/images/build.hpp"
#include "client/images/buildah.hpp"
#include "client/steps/problems.hpp"

namespace cluster::calls {
namespace {

ImageBuild with_build_name(ImageBuild build, const std::string& otherwise) {
  if (build.name.empty()) build.name = otherwise;
  return build;
}

std::map<std::string, ImageBuild> builds_by_image(const ApplicationRun& run) {
  std::map<std::string, ImageBuild> builds;
  for (const auto& [name, build] : run.spec.images)
    builds[canonical_image_name(name)] = with_build_name(build, run.spec.project);
  for (const auto* jobs : {&run.unselected, &run.spec.jobs}) {
    for (const ApplicationJob& job : *jobs) {
      for (const StageSpec& stage : job.spec.stages) {
        if (!job.build || stage.settings.image.empty()) continue;
        builds[canonical_image_name(stage.settings.image)] =
            with_build_name(*job.build, job.spec.name);
      }
    }
  }
  return builds;
}

class ApplicationBuilder {
 public:
  explicit ApplicationBuilder(ApplicationRun& run) : run_(run), builds_(builds_by_image(run)) {}

  Result<void> provide(ApplicationJob& job) {
    for (StageSpec& stage : job.spec.stages) {
      std::vector<std::string*> images{&stage.settings.image};
      for (auto& container : stage.settings.containers) images.push_back(&container.image);
      for (std::string* image : images) {
        const std::string name = canonical_image_name(*image);
        const bool is_own = job.build && image == images.front();
        if (!is_own && !builds_.contains(name)) continue;
        const auto made =
            build_once(is_own ? with_build_name(*job.build, job.spec.name) : builds_.at(name), name,
                       is_own ? job.spec.name : builds_.at(name).name);
        if (!made) return made.error();
        *image = made->built.image;
      }
    }
    return {};
  }

 private:
  Result<BaseImage> build_once(const ImageBuild& build, const std::string& name,
                               const std::string& job) {
    for (const auto& [known, image] : finished_) {
      if (known == build) return image;
    }
    if (std::ranges::count(begun_, build) > 0)
      return Error{Errc::invalid_argument,
                   "the image of " + job + " is based on one that needs it"};
    begun_.push_back(build);
    const auto complete = with_built_bases(build, name);
    if (!complete) return complete.error();
    const auto show = [&](const std::string& line) { run_.report({.name = job, .text = line}); };
    show("building its image");
    if (build.pull && !complete->pull)
      run_.warn(job, "`pull` has no effect in a build that uses another built image");
    auto image = build_base_image(run_.call, *complete, {.on_output = show});
    if (image) finished_.emplace_back(build, *image);
    return image;
  }

  // Replaces the names of built images by their ids. A tag would change what the name means in the
  // user's other builds, and an additional context would also replace a stage of that name.
  Result<ImageBuild> with_built_bases(const ImageBuild& build, const std::string& own_name) {
    auto read = transfers::with_dockerfile_text(build);
    if (!read) return read;
    ImageBuild changed = *read;
    const auto replace = [&](std::string& text,
                             const agentlib::DockerfileImage& use) -> Result<void> {
      const auto base = builds_.find(canonical_image_name(use.name));
      // A build may extend the public image whose name it takes.
      if (base == builds_.end() || base->first == own_name || base->second == build) return {};
      const auto image = build_once(base->second, base->first, base->second.name);
      if (!image) return image.error();
      text.replace(use.offset, use.size, image->local_id);
      changed.pull = false;  // buildah refuses to pull an id.
      return {};
    };
    auto uses =
        agentlib::images_in_dockerfile(read->dockerfile_text, build.arguments, build.target);
    std::ranges::reverse(uses);
    for (const agentlib::DockerfileImage& use : uses) {
      if (build.contexts.contains(use.name)) continue;
      if (auto done = replace(changed.dockerfile_text, use); !done) return done.error();
    }
    constexpr std::string_view scheme = "docker-image://";
    for (auto& [name, source] : changed.contexts) {
      if (!source.starts_with(scheme)) continue;
      const std::string image = source.substr(scheme.size());
      if (auto done = replace(source, {image, scheme.size(), image.size()}); !done)
        return done.error();
    }
    return changed == *read ? build : changed;
  }

  ApplicationRun& run_;
  const std::map<std::string, ImageBuild> builds_;
  std::vector<ImageBuild> begun_;
  std::vector<std::pair<ImageBuild, BaseImage>> finished_;
};

}  // namespace

std::string canonical_image_name(const std::string& text) {
  auto name = agentlib::parse_image_name(text, "docker.io");
  if (name && (name->host == "index.docker.io" || name->host == "registry-1.docker.io")) {
    name->host = "docker.io";
    name = agentlib::parse_image_name(to_string(*name), "docker.io");
  }
  return name ? to_string(*name) : text;
}

bool is_built_by_application(const ApplicationRun& run, const std::string& image) {
  return builds_by_image(run).contains(canonical_image_name(image));
}

Result<void> check_build_files(ApplicationRun& run) {
  std::vector<Error> problems;
  for (const ApplicationJob& job : run.spec.jobs) {
    if (!job.build) continue;
    if (const auto read = transfers::with_dockerfile_text(*job.build); !read)
      problems.push_back(
          reasons::reworded(read.error(), job.spec.name + ": " + read.error().context));
  }
  return join_problems(problems);
}

Result<void> build_application_images(ApplicationRun& run) {
  ApplicationBuilder builder(run);
  for (ApplicationJob& job : run.spec.jobs) {
    if (const auto done = builder.provide(job); !done)
      return reasons::reworded(done.error(), job.spec.name + ": " + done.error().context);
  }
  return {};
}

}  // namespace cluster::calls
