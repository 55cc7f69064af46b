using System.Text.Json.Serialization;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Clustering;

/// <summary>The value of a silo's row. One silo can stand twice among the votes.</summary>
internal sealed record StoredSilo(
    string Address,
    [property: JsonConverter(typeof(JsonStringEnumConverter<SiloStatus>))] SiloStatus Status,
    string Name,
    string Host,
    string? Role,
    int ProxyPort,
    int UpdateZone,
    int FaultZone,
    DateTime StartTime,
    DateTime AliveTime,
    List<StoredVote>? Votes
)
{
    public static StoredSilo Of(MembershipEntry entry) =>
        new(
            entry.SiloAddress.ToParsableString(),
            entry.Status,
            entry.SiloName,
            entry.HostName,
            entry.RoleName,
            entry.ProxyPort,
            entry.UpdateZone,
            entry.FaultZone,
            RowJson.Utc(entry.StartTime),
            RowJson.Utc(entry.IAmAliveTime),
            entry.SuspectTimes?.ConvertAll(vote => new StoredVote(
                vote.Item1.ToParsableString(),
                RowJson.Utc(vote.Item2)
            ))
        );

    public MembershipEntry ToEntry() =>
        new()
        {
            SiloAddress = SiloAddress.FromParsableString(Address),
            Status = Status,
            SiloName = Name,
            HostName = Host,
            RoleName = Role,
            ProxyPort = ProxyPort,
            UpdateZone = UpdateZone,
            FaultZone = FaultZone,
            StartTime = StartTime,
            IAmAliveTime = AliveTime,
            SuspectTimes = Votes?.ConvertAll(vote => Tuple.Create(SiloAddress.FromParsableString(vote.By), vote.Time)),
        };
}

internal sealed record StoredVote(string By, DateTime Time);
