/** Redis' commands on places: each request with its exact answer. */
import { describe, expect, it } from "vitest";
import { linesOf, played } from "../call-driver.ts";

/** Of each title: requests and answers, in order, on an empty shard. */
const TRANSCRIPTS: Readonly<Record<string, string>> = {
  "members have places": `
    GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania = 2
    GEOADD g CH 13.5 38 Palermo 15 37 Noto       = 2
    GEOADD g NX 1 1 Palermo                      = 0
    GEOADD g XX 13.361389 38.115556 Palermo      = 0
    GEOADD g NX XX 1 1 a                         = ERR syntax error
    GEOADD g 1 1 a 2                             = ERR syntax error
    GEOADD g 200 100 a                           = ERR invalid longitude,latitude pair 200.000000,100.000000
    GEOADD g x 1 a                               = not-a-float
    GEOPOS g Palermo none                        = [[13.361389338970184 38.1155563954963] nil]
    GEOHASH g Palermo Catania none               = ["sqc8b49rny0" "sqdtr74hyu0" nil]
    ZSCORE g Palermo                             = 3479099956230698
    GEODIST g Palermo Catania                    = "166274.1516"
    GEODIST g Palermo Catania km                 = "166.2742"
    GEODIST g Palermo none                       = nil
    GEODIST g Palermo Catania miles              = ERR unsupported unit provided. please use M, KM, FT, MI`,
  "members are found in circles and boxes": `
    GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 12.758489 38.788135 edge1 17.24151 38.788135 edge2 = 4
    GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km ASC WITHDIST = [["Catania" "56.4413"] ["Palermo" "190.4424"]]
    GEOSEARCH g FROMLONLAT 15 37 BYBOX 400 400 km ASC = ["Catania" "Palermo" "edge2" "edge1"]
    GEOSEARCH g FROMMEMBER Palermo BYRADIUS 100 km DESC = ["edge1" "Palermo"]
    GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 500 km COUNT 2 WITHHASH = [["Catania" 3479447370796909] ["Palermo" 3479099956230698]]
    GEORADIUS_RO g 15 37 200 km WITHCOORD COUNT 1 = [["Catania" [15.087267458438873 37.50266842333162]]]
    GEORADIUSBYMEMBER_RO g Palermo 170 km        = ["Palermo" "edge1" "Catania"]
    GEOSEARCH none FROMLONLAT 15 37 BYRADIUS 1 km = []
    GEOSEARCH g BYRADIUS 1 km ASC DESC ASC       = ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH
    GEOSEARCH g FROMMEMBER Palermo ASC COUNT 1   = ERR exactly one of BYRADIUS and BYBOX can be specified for GEOSEARCH
    GEOSEARCH g FROMMEMBER nobody BYRADIUS 1 km  = ERR could not decode requested zset member
    GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 1 km ANY = ERR the ANY argument requires COUNT argument
    GEOSEARCH g FROMLONLAT 15 37 BYRADIUS -1 km  = ERR radius cannot be negative
    GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 1e300 km COUNT 1 = ["Catania"]`,
  "what is found can be stored": `
    GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania = 2
    GEOSEARCHSTORE to g FROMLONLAT 15 37 BYRADIUS 100 km = 1
    ZRANGE to 0 -1 WITHSCORES                    = ["Catania" 3479447370796909]
    GEORADIUS g 15 37 200 km STOREDIST to        = 2
    GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km WITHDIST ASC = [["Catania" "56.4413"] ["Palermo" "190.4424"]]
    ZCOUNT to 56.441 56.442                      = 1
    GEORADIUS g 15 37 200 km STORE to WITHDIST   = ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options
    GEORADIUSBYMEMBER g Palermo 1 km STORE to    = 1
    ZRANGE to 0 -1                               = ["Palermo"]
    GEOSEARCHSTORE to none FROMLONLAT 15 37 BYRADIUS 1 km = 0
    ZCARD to                                     = 0`,
};

describe("on places", () => {
  it.each(Object.entries(TRANSCRIPTS))("%s", (_, transcript) => {
    expect(played(transcript)).toEqual(linesOf(transcript));
  });
});
