using System.Net;
using System.Reflection;
using GrainDb.Providers.Calls;
using Orleans.Serialization.Invocation;
using Xunit;

namespace GrainDb.Providers.Tests.Streams;

/// <summary>The first notice of a subscriber fails. If that exception reaches Orleans, it forgets the agent.</summary>
public sealed class AgentNoticeTests
{
    [Theory]
    [InlineData(SiloStatus.None, SiloStatus.Active, SiloStatus.Active, true)]
    [InlineData(SiloStatus.Joining, SiloStatus.Active, SiloStatus.Active, true)]
    [InlineData(SiloStatus.None, SiloStatus.None, SiloStatus.Dead, true)]
    [InlineData(SiloStatus.None, SiloStatus.None, SiloStatus.Active, false)]
    [InlineData(SiloStatus.Dead, SiloStatus.Dead, SiloStatus.Active, false)]
    public async Task An_old_view_of_the_cluster_gives_up_no_agent(
        SiloStatus agentInView,
        SiloStatus agentInTable,
        SiloStatus selfInTable,
        bool isRepeated
    )
    {
        var (agent, self, notices) = (agentInView, SiloStatus.Active, 0);
        await using var services = new ServiceCollection()
            .AddSingleton(Stub.Of<ISiloStatusOracle>(member => member == "get_CurrentStatus" ? self : agent))
            .AddSingleton(
                Stub.Of<IClusterMembershipService>(_ =>
                {
                    (agent, self) = (agentInTable, selfInTable);
                    return default(ValueTask);
                })
            )
            .BuildServiceProvider();
        var calls = new AgentCalls(services);
        calls.AddProvider("events");
        var target = SystemTargetGrainId.Create(
            SystemTargetGrainId.CreateGrainType("stream.agent"),
            SiloAddress.New(IPAddress.Loopback, 1, 1)
        );
        var notice = Stub.Of<IOutgoingGrainCallContext>(member =>
            member switch
            {
                "get_InterfaceName" => "Orleans.Streams.IStreamProducerExtension",
                "get_MethodName" => "AddSubscriber",
                "get_TargetId" => target.GrainId,
                "get_Request" => Stub.Of<IInvokable>(_ => new QualifiedStreamId("events", default)),
                "Invoke" => ++notices == 1 ? Task.FromException(new SiloUnavailableException()) : Task.CompletedTask,
                _ => throw new NotSupportedException(member),
            }
        );

        var failure = await Record.ExceptionAsync(() => calls.Invoke(notice));

        Assert.Equal(isRepeated ? (2, null) : (1, typeof(SiloUnavailableException)), (notices, failure?.GetType()));
    }

    /// <summary>Answers each call by the name of its member.</summary>
    public class Stub : DispatchProxy
    {
        private Func<string, object> _answer = null!;

        public static T Of<T>(Func<string, object> answer)
            where T : class
        {
            var stub = Create<T, Stub>();
            ((Stub)(object)stub)._answer = answer;
            return stub;
        }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => _answer(targetMethod!.Name);
    }
}
