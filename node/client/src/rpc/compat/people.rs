//! Works out whom a name may mean in an invitation. Nodes of the releases up to 0.6 have no operation for that.

use distchat_node::AuthorId;

use crate::private::people::{goes_by, is_exact};
use crate::rpc::{Client, Problem};

impl Client {
    /// See [`distchat_node::Node::people_called`].
    pub(crate) async fn people_called(&self, who: &str) -> Result<Vec<AuthorId>, Problem> {
        match self.authors_called(who.to_owned()).await {
            Err(problem) if problem.code == "node-too-old" => {}
            answer => return answer,
        }
        if is_exact(who) || !self.capabilities().teams {
            return Ok(Vec::new());
        }
        // The caller's own lookup reports the error.
        let Ok(found) = self.find_person(who.to_owned()).await else { return Ok(Vec::new()) };
        let mut authors = vec![found.author];
        for member in self.teams().await?.into_iter().flat_map(|team| team.members) {
            let is_namesake = !member.own && goes_by(member.person.nick.as_deref(), who);
            if is_namesake && !authors.contains(&member.person.author) {
                authors.push(member.person.author);
            }
        }
        Ok(authors)
    }
}
