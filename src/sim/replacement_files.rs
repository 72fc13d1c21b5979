//! The files next to a member's data directory while the cluster's data is being replaced, and the renames that the
//! host scripts perform there (`stage-point.sh`, `swap-data.sh`, `unmark-replacement.sh`).

use crate::plan::model::Replacement;
use crate::runtime::Refusal;
use crate::sim::member::Point;
use crate::sim::raft::Data;
use crate::sim::render::DATA_DIR;
use crate::sim::world::{MemberNo, Release, World};

/// The files next to one data directory. Their names end in the id of the run that started the replacement.
#[derive(Debug, Clone, Default)]
pub struct ReplacementFiles {
    /// `DATA.quorate-replacing`.
    pub marker: Option<Replacement>,
    /// Whether the member was started after the marker file was written.
    pub ran_since: bool,
    /// `DATA.quorate-in-ID`.
    pub staged: Vec<(String, Data)>,
    /// `DATA.quorate-replaced-ID`.
    pub aside: Vec<(String, Data)>,
    /// The id of the replacement that installed the current data.
    pub in_place: Option<String>,
}

/// Returns the id of a run from its number. [`run_number`] is the inverse.
pub fn run_id(number: u32) -> String {
    format!("run-{number:04}")
}

pub fn run_number(id: &str) -> u32 {
    id.rsplit('-').next().and_then(|number| number.parse().ok()).unwrap_or(0)
}

/// Returns the path of a rollback point.
pub fn point_path(releases: &[Release], point: &Point) -> String {
    format!("{DATA_DIR}.quorate-{}-v{}", run_id(point.run), releases[point.version].version)
}

impl World {
    pub fn abandon_points(&mut self, no: MemberNo, paths: &[String]) {
        for point in &mut self.members[no].points {
            point.abandoned |= paths.contains(&point_path(&self.releases, point));
        }
    }

    /// Returns the member's rollback point at this path.
    pub fn point_at(&self, no: MemberNo, path: &str) -> Option<&Point> {
        self.members[no].points.iter().find(|point| point_path(&self.releases, point) == path)
    }

    /// Stages a copy of a rollback point. Keeps an existing copy, and makes none if it is already installed and the
    /// member has not run on it.
    pub fn stage_point(&mut self, no: MemberNo, id: &str, point: &str) -> Result<(), Refusal> {
        let Some(mut data) = self.point_at(no, point).map(|point| point.data.clone()) else {
            return Err(Refusal::Missing);
        };
        data.origin = run_number(id);
        self.stage_data(no, id, data)
    }

    /// Stages data that was restored from a backup, unless it is already staged.
    pub fn stage_restored(&mut self, no: MemberNo, id: &str, data: Data) -> Result<(), Refusal> {
        let full = self.disk_is_full(no);
        let ready = &mut self.members[no].replacement.staged;
        if ready.iter().any(|(other, _)| other == id) {
            return Ok(());
        }
        if full {
            return Err(Refusal::NoSpace);
        }
        ready.push((id.to_owned(), data));
        Ok(())
    }

    /// Stages replacement data for a member.
    fn stage_data(&mut self, no: MemberNo, id: &str, data: Data) -> Result<(), Refusal> {
        let full = self.disk_is_full(no);
        let member = &mut self.members[no];
        let of_this_run = |(other, _): &(String, Data)| other == id;
        if member.replacement.marker.is_none() {
            member.replacement.staged.retain(of_this_run);
        }
        if member.replacement.staged.iter().any(of_this_run) {
            return Ok(());
        }
        if full {
            return Err(Refusal::NoSpace);
        }
        member.replacement.staged.push((id.to_owned(), data));
        Ok(())
    }

    /// Performs the first of the two renames. Returns false if the replacement is already done.
    pub fn move_aside(&mut self, no: MemberNo, id: &str) -> Result<bool, Refusal> {
        let member = &mut self.members[no];
        if member.replacement.marker.is_none() {
            return Err(Refusal::Missing);
        }
        if member.process.is_some() {
            return Err(Refusal::Busy);
        }
        let of_this_run = |(other, _): &(String, Data)| other == id;
        let was_moved = member.replacement.aside.iter().any(of_this_run);
        if !member.replacement.staged.iter().any(of_this_run) {
            return if member.has_data && was_moved { Ok(false) } else { Err(Refusal::NotPrepared) };
        }
        if member.has_data {
            member.has_data = false;
            let data = std::mem::replace(&mut member.data, Data::fresh());
            if !was_moved {
                self.invariants.replaced[no] = Some((run_number(id), data.log.len(), data.last().digest));
            }
            self.members[no].replacement.aside.push((id.to_owned(), data));
        } else if !was_moved {
            // There was no data. An empty directory records that.
            member.replacement.aside.push((id.to_owned(), Data::fresh()));
        }
        self.members[no].replacement.in_place = None;
        Ok(true)
    }

    /// Performs the second rename.
    pub fn move_in(&mut self, no: MemberNo, id: &str) -> Result<(), Refusal> {
        let member = &mut self.members[no];
        if member.has_data {
            // The host started the member between the renames, on an empty directory.
            return Err(Refusal::Exists);
        }
        let Some(place) = member.replacement.staged.iter().position(|(other, _)| other == id) else {
            return Err(Refusal::NotPrepared);
        };
        let (_, data) = member.replacement.staged.swap_remove(place);
        member.data = data;
        member.has_data = true;
        member.has_run = false;
        member.replacement.in_place = Some(id.to_owned());
        Ok(())
    }

    /// Removes unused staged copies and the marker file.
    pub fn unmark(&mut self, no: MemberNo) {
        self.members[no].replacement.staged.clear();
        self.members[no].replacement.marker = None;
        self.update_replacement_phase();
    }
}
