// Copies of this program render a film, while any of them may be killed, added or upgraded:
//   ray_tracer VERSION OWN_ADDRESS ALL_ADDRESSES     all copies need the same CLUSTER_SECRET
//   ray_tracer alone FRAMES                          prints the same sums without a cluster
// Type "render FRAMES", "film", "status", "stop" before a restart, or "leave" for good.
#include <cluster/actors.hpp>
#include <cluster/node.hpp>
#include <cmath>
#include <iostream>
#include <print>

using Pixels = std::vector<std::uint32_t>;
using Texture = std::span<const std::uint32_t>;
using Sums = std::map<int, std::uint64_t>;
constexpr int side = 1024, tile_rows = 64, texture_side = 2048;

struct Vector {
  double x, y, z;
  Vector plus(double times, Vector v) const {
    return {x + times * v.x, y + times * v.y, z + times * v.z};
  }
  double dot(Vector v) const { return x * v.x + y * v.y + z * v.z; }
};

// Returns 16 MiB of ripples, which differ in each frame.
static Pixels paint_floor(int frame) {
  Pixels floor(texture_side * texture_side);
  for (unsigned i = 0; std::uint32_t & texel : floor) {
    const unsigned u = i % texture_side, v = i++ / texture_side;
    texel = ((u * u + v * v) / 512 + static_cast<unsigned>(frame)) % 256 * 0x010101;
  }
  return floor;
}

// Follows a ray through a scene with a mirror ball that bounces on the floor.
static std::uint32_t trace(Vector from, Vector ray, int frame, Texture floor) {
  const Vector offset = from.plus(-1, {0, 1 + std::abs(std::sin(frame / 8.0)), 4});
  const double a = ray.dot(ray), b = offset.dot(ray), square = b * b - a * (offset.dot(offset) - 1);
  if (const double hit = square > 0 ? (-b - std::sqrt(square)) / a : 0; hit > 1e-6) {
    const Vector normal = offset.plus(hit, ray);
    return trace(from.plus(hit, ray), ray.plus(-2 * ray.dot(normal), normal), frame, floor);
  }
  if (ray.y > -1e-6) return 0x87ceeb;  // The sky.
  const Vector spot = from.plus(-from.y / ray.y, ray);
  const auto wrap = [](double at) { return std::size_t(std::abs(at) * 200) % texture_side; };
  return floor[wrap(spot.z) * texture_side + wrap(spot.x)];
}

static Pixels render_tile(int tile, int frame, Texture floor) {
  Pixels pixels;
  for (double y = tile * tile_rows; y < (tile + 1) * tile_rows; ++y)
    for (double x = 0; x < side; ++x)
      pixels.push_back(trace({0, 1.5, 0}, {x / side - 0.5, 0.5 - y / side, 1}, frame, floor));
  return pixels;
}

static constexpr auto tiles = std::views::iota(0, side / tile_rows);

// The sum depends on the order of the pixels.
static std::uint64_t add_to_sum(std::uint64_t sum, const Pixels& tile) {
  return std::ranges::fold_left(tile, sum, [](auto all, auto pixel) { return all * 31 + pixel; });
}

// A frame's function may run twice, so the film ignores a frame that it has.
struct Film {
  void add(int frame, std::uint64_t sum) { sums.try_emplace(frame, sum); }
  Sums frames() { return sums; }
  Sums sums;
  CLUSTER_FIELDS(sums)
};

static void render_alone(int frames) {
  for (const int frame : std::views::iota(0, frames)) {
    const Pixels floor = paint_floor(frame);
    std::uint64_t sum = 0;
    for (const int tile : tiles) sum = add_to_sum(sum, render_tile(tile, frame, floor));
    std::println("frame {} {}", frame, sum);
  }
}

int main(int argc, char** argv) try {
  using namespace cluster;
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  if (argc == 3 && argv[1] == std::string("alone")) return render_alone(std::stoi(argv[2])), 0;
  if (argc != 4) throw std::runtime_error("usage: ray_tracer VERSION OWN_ADDRESS ALL_ADDRESSES");
  auto runtime = Runtime::threads();
  const NodeOptions options{.directory = std::string("ray_tracer.") + argv[2],
                            .listen = parse_endpoint(argv[2]).value(),
                            .enrollment = {.secret = secret_from_environment(), .peers = argv[3]}};
  auto node = Node::open_with(runtime, options, {NodeFeature::ca()}).value();
  const WorkOptions work{.version = static_cast<std::uint32_t>(std::stoul(argv[1]))};
  auto functions = Functions::open(node.open_work(work).value(), {.slots = 1}).value();
  const auto films = Actors<Film>::open(functions, "film", {}, Method{"add", &Film::add},
                                        Method{"frames", &Film::frames});
  const auto film = films.value()["ball"];
  const auto make_frame = [film](Call& call, int frame) {
    std::println("begins {}", frame);
    std::uint64_t sum = 0;
    for (const auto& tile : call.map(render_tile, tiles, frame, call.put(paint_floor(frame))))
      sum = add_to_sum(sum, tile.get().value());
    film.submit(&Film::add, frame, sum).get().value();
    return std::format("frame {} {}", frame, sum);
  };
  functions.define("render_tile", render_tile).value();
  const auto render_frame = functions.define("render_frame", make_frame).value();

  for (std::string word; std::cin >> word;) {
    if (int frames = 0; word == "render" && std::cin >> frames) {
      // With keys the frames outlive this copy, and those that are finished do not run again.
      for (const auto& frame :
           functions.map(render_frame, {.key = "frame"}, std::views::iota(0, frames)))
        frame.op().then([](Result<std::string> line) {
          std::println("{}", line ? *line : "error: " + line.error().message());
        });
    } else if (word == "film") {
      std::println("film {}", film.submit(&Film::frames).get().value());
    } else if (word == "status") {
      std::println("status leads={} ran={}", node.status().leadership.is_self,
                   functions.counts().ran);
    } else if (word == "stop" || word == "leave") {
      return (word == "stop" ? functions.work().leave() : node.leave()).get().value(), 0;
    }
  }
} catch (const std::exception& error) {
  return std::cerr << error.what() << "\n", 1;
}
