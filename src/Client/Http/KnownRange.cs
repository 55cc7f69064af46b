namespace GrainDb.Client.Http;

/// <summary>What the client has learnt of a range. Not synchronized: a race costs a request one more hop.</summary>
internal sealed class KnownRange(long id, byte[] start, Endpoints.Endpoint? firstLeader, Endpoints endpoints)
{
    private Lesson _last = new("", firstLeader, IsDoubtful: false);

    public long Id => id;

    public byte[] Start => start;

    /// <summary>Null if it is unknown, or none of the client's endpoints.</summary>
    public Endpoints.Endpoint? Leader => _last.Leader;

    /// <summary>Whether another range has answered for its keys, or its leader's endpoint has failed.</summary>
    public bool IsDoubtful => _last is { IsDoubtful: true } or { Leader.Rest.Ticks: > 0 };

    public void Learn(Answer answer, KeyRole role = KeyRole.Single)
    {
        if (answer.Header("GrainDb-Served-By") is not { } servedBy || servedBy == _last.ServedBy)
            return;
        var fields = servedBy.Split(", ");
        if (!fields.Contains("role=leader"))
            return;
        if (!fields.Contains($"range={id}"))
        {
            // The answer to a scan names the last range that it has read, which says nothing against the first one.
            if (role == KeyRole.Single)
                _last = _last with { IsDoubtful = true };
            return;
        }
        var leader = endpoints.All.FirstOrDefault(endpoint =>
            !endpoint.IsBalancer && fields.Contains($"node={endpoint.Node}")
        );
        _last = new(servedBy, leader, IsDoubtful: false);
    }

    private sealed record Lesson(string ServedBy, Endpoints.Endpoint? Leader, bool IsDoubtful);
}
