using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;

namespace GrainDb.Providers.Clustering;

/// <summary>The silos to which a client can connect.</summary>
internal sealed class GrainDbGatewayList(GrainDbMembershipTable members, IOptions<GatewayOptions> options)
    : IGatewayListProvider
{
    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => members.InitializeMembershipTable(tryInitTableVersion: false);

    public async Task<IList<Uri>> GetGateways() =>
        [
            .. (await members.ReadAll())
                .Members.Select(member => member.Item1)
                .Where(silo => silo is { Status: SiloStatus.Active, ProxyPort: > 0 })
                .Select(silo =>
                    SiloAddress
                        .New(silo.SiloAddress.Endpoint.Address, silo.ProxyPort, silo.SiloAddress.Generation)
                        .ToGatewayUri()
                ),
        ];
}
