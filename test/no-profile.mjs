/** Keeps the commands that a harness starts away from the developer's current profile, which may be production. */
process.env.KONTIKI_PROFILE = "none";
