using Orleans.Streams;
using Orleans.Streams.Core;

namespace GrainDb.Providers.Tests.Streams;

public interface IMailbox : IGrainWithStringKey;

public interface IDevice : IGrainWithGuidKey;

public abstract class ImplicitGrain : Grain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory
            .Create<object>()
            .ResumeAsync(
                (each, _) =>
                    ServiceProvider
                        .GetRequiredService<Heard>()[$"{this.GetGrainId().Key}"]
                        .Writer.WriteAsync($"{each}")
                        .AsTask()
            );
}

[ImplicitStreamSubscription("mails")]
public sealed class Mailbox : ImplicitGrain, IMailbox;

[ImplicitStreamSubscription("devices")]
public sealed class Device : ImplicitGrain, IDevice;
