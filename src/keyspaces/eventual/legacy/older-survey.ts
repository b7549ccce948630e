/** Members of releases before 0.6.0 cannot read the latest stamps in a survey, and those of 0.2.0 not the time of the last sync either. */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { Survey } from "../questions.ts";

export function olderSurvey(survey: Survey, speaks: number): Survey {
  const older = { ...survey, latest: new Map() };
  return speaks >= SINCE.eventualConfirmations ? older : { ...older, syncedMs: null };
}
