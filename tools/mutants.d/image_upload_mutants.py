"""Mutants of the rules that say which images make room for a team's build."""

FOLDER = "src/agentlib/images/built_images/"
TESTS = ("images/image_uploads_test",)

MUTANTS = [
    ("a build removes used images", FOLDER + "image_uploads.cpp", "if (!(*locations)[i].is_used)", "if (i < all.size())", (), TESTS),
    ("a build removes other teams' images", FOLDER + "blob_store.cpp", '"/senders").c_str()) == 0', '"/senders").c_str()) <= 0', (), TESTS),
]
