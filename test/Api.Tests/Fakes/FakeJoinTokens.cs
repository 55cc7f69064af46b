using GrainDb.Interfaces.Access;

namespace GrainDb.Api.Tests.Fakes;

/// <summary>Join tokens in memory. It lists the newest first.</summary>
internal sealed class FakeJoinTokens(TimeProvider time) : IJoinTokens
{
    public const string Secret = "gdbjoin_0a1b2c3d4e5f_Zm9v-YmFy.0123456789abcdef";

    private readonly List<JoinTokenInfo> _tokens = [];
    private int _created;

    /// <summary>Fails every creation.</summary>
    public Failure? Outage { get; set; }

    /// <summary>The ids of all calls to revoke.</summary>
    public List<string> Revocations { get; } = [];

    public Task<(JoinTokenInfo Info, string Token)> CreateAsync(
        string name,
        TimeSpan lifetime,
        CancellationToken cancellationToken
    )
    {
        if (Outage is not null)
            throw new GrainDbException(Outage);
        _tokens.Insert(0, new JoinTokenInfo($"{++_created:x12}", name, time.GetUtcNow(), time.GetUtcNow() + lifetime));
        return Task.FromResult((_tokens[0], Secret));
    }

    public Task<IReadOnlyList<JoinTokenInfo>> ListAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<JoinTokenInfo>>([.. _tokens]);

    public Task<bool> RevokeAsync(string id, CancellationToken cancellationToken)
    {
        Revocations.Add(id);
        return Task.FromResult(_tokens.RemoveAll(token => token.Id == id) > 0);
    }
}
