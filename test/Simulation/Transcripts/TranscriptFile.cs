namespace GrainDb.Simulation.Transcripts;

/// <summary>A transcript that is checked in.</summary>
/// <param name="Name">Name of the file.</param>
/// <param name="Head">Its first lines: what to see.</param>
/// <param name="Scenario">What happens.</param>
internal sealed record TranscriptFile(string Name, string Head, Func<Scene> Scenario)
{
    private const string Legend = """
        First column: milliseconds. A message takes 0.3 ms here. @12.1 is a timestamp: millisecond 12, counter 1.
        Heartbeats are left out, and so are their answers, unless they refuse or ask for records.
        """;

    private const string TransactionLegend = """
        First column: milliseconds. A message takes 0.3 ms here. @12.1 is a timestamp: millisecond 12, counter 1.
        node1 leads range k, node2 leads range l. Replication within the ranges is left out.
        """;

    public static readonly IReadOnlyList<TranscriptFile> All =
    [
        new(
            "election.txt",
            $"""
            The first election of a range. node1 first asks whether the others would promise (a trial), which changes
            nothing. Then it collects their promises. It serves once a majority has the first record of its epoch on
            disk.
            {Legend}
            """,
            ReplicationTranscripts.Election
        ),
        new(
            "write.txt",
            $"""
            A client writes three keys while node3 is out of reach. Two of three replicas are a majority, so the client
            gets its answers. The second and the third write wait for the first and travel together. node3 gets all
            three later.
            {Legend}
            """,
            ReplicationTranscripts.Write
        ),
        new(
            "successor.txt",
            $"""
            node1 leads and is cut off. Its lease ends before its followers stop honouring it; then node2 takes over.
            Only node1 has the first write, so that is not committed. node1 drops the record, and refuses the write
            as soon as another one is committed in its place.
            {Legend}
            """,
            ReplicationTranscripts.Successor
        ),
        new(
            "snapshot.txt",
            $"""
            node3 was down for more than 30 seconds, and the log of node1 no longer has the records that node3 lacks. So
            node1 sends its newest checkpoint, which is one block here, and then the records after it.
            {Legend}
            """,
            ReplicationTranscripts.Snapshot
        ),
        new(
            "voters.txt",
            $"""
            node4 replaces node3. First node4 copies the log. With record 3 both sets of voters decide together, with
            record 4 the new set alone. At the end node3 deletes its replica.
            {Legend}
            """,
            ReplicationTranscripts.Voters
        ),
        new(
            "commit.txt",
            $"""
            One transaction writes a key in each of two ranges, and node3 coordinates it. Range l prepares. Range k is
            the anchor: its commit record decides. node3 answers the client at once and tells range l afterwards.
            {TransactionLegend}
            """,
            TransactionTranscripts.Commit
        ),
        new(
            "lost-coordinator.txt",
            $"""
            node3 coordinates a transaction and dies after the decision, before it tells range l. A reader there meets
            the intent and waits. node2 asks the anchor for the decision, carries it out and answers the reader. Later
            node1 finds that nobody settled the commit, and does so.
            {TransactionLegend}
            """,
            TransactionTranscripts.LostCoordinator
        ),
        new(
            "hint.txt",
            """
            A client writes to an eventual keyspace while node3 is down. node1 and node2 make the quorum. node4 keeps a
            hint for node3, and delivers it when node3 is back. The comparisons that also follow are held off.
            First column: milliseconds. A message takes 0.3 ms here.
            """,
            EventualTranscripts.Hint
        ),
    ];

    /// <summary>Lets it happen.</summary>
    /// <returns>The text of the file.</returns>
    public string Run() => $"{string.Concat(Head.Split('\n').Select(line => $"# {line}\n"))}\n{Scenario().End()}";
}
